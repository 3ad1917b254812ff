import { isIPv4 } from "node:net";

import { OptionError } from "../../base/program/options.ts";
import { formatAddress, NetworkFieldError, parseAddress } from "../../node/network/networkField.ts";

const HOST_AND_PORT = /^(?:\[([^\]/]+)\]|([^:/[\]]+)):(\d+)$/;
const ADVICE = "write a host and a port, such as v.example:7000, 203.0.113.5:7000 or /dns4/v.example/tcp/7000";

/** Turns `host:port` into a multiaddr, and leaves a multiaddr as it is. Throws `OptionError` if peers could not dial it. */
export function toMultiaddr(text: string): string {
  const [, ip6, host = "", port] = HOST_AND_PORT.exec(text) ?? [];
  // A mistyped IP address would pass as a DNS name.
  const isNumeric = /^[\d.]+$/.test(host);
  const kind = ip6 !== undefined ? "ip6" : isNumeric ? "ip4" : "dns4";
  const address = port === undefined ? text : formatAddress({ kind, host: ip6 ?? host, port: Number(port) });
  if ((isNumeric && !isIPv4(host)) || !canDial(address)) {
    throw new OptionError(`--address ${text} is not an address that other nodes can dial: ${ADVICE}`);
  }
  return address;
}

function canDial(address: string): boolean {
  try {
    return parseAddress(address).port !== 0;
  } catch (error) {
    if (error instanceof NetworkFieldError) return false;
    throw error;
  }
}
