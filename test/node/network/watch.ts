import type { PeerChange, PeerId, Transport } from "../../../src/node/network/transport.ts";

interface Received {
  readonly from: PeerId;
  readonly bytes: Uint8Array;
}

/** Collects what a transport delivers and waits for it. */
export function watch(transport: Transport) {
  const messages: Received[] = [];
  const changes: PeerChange[] = [];
  const waiting = new Set<() => void>();
  const wake = (): void => {
    for (const check of [...waiting]) check();
  };
  transport.onMessage((from, bytes) => {
    messages.push({ from, bytes });
    wake();
  });
  transport.onPeerChange((change) => {
    changes.push(change);
    wake();
  });
  const until = (condition: () => boolean): Promise<void> =>
    new Promise((resolve) => {
      const check = (): void => {
        if (!condition()) return;
        waiting.delete(check);
        resolve();
      };
      waiting.add(check);
      check();
    });
  return {
    messages,
    changes,
    until,
    connected: (id: PeerId) => until(() => transport.peers().some((peer) => peer.id === id && peer.connected)),
    disconnected: (id: PeerId) => until(() => !transport.peers().some((peer) => peer.id === id && peer.connected)),
  };
}
