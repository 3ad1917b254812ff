import type { Duplex } from "node:stream";
import { toError } from "./errors.ts";

/** A frame from another of the operator's processes exceeds the size limit. */
export class FrameError extends Error {
  override readonly name = "FrameError";
}

/** Writes `uint32 length ‖ bytes`. */
export function writeFrame(stream: Duplex, bytes: Uint8Array): void {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  stream.cork();
  stream.write(length);
  stream.write(bytes);
  stream.uncork();
}

/** Calls `take` with every frame. Destroys the stream if `take` throws, or if a frame is longer than `bytesMax`. */
export function readFrames(stream: Duplex, bytesMax: number, take: (bytes: Uint8Array) => void): void {
  let length: number | undefined;
  const next = (bytes: number): Buffer | undefined => {
    const read: unknown = bytes === 0 ? Buffer.alloc(0) : stream.read(bytes);
    return read instanceof Buffer && read.length === bytes ? read : undefined;
  };
  const readAll = (): void => {
    for (;;) {
      length ??= next(4)?.readUInt32BE();
      if (length === undefined) return;
      if (length > bytesMax)
        throw new FrameError(`a frame of ${String(length)} bytes exceeds the limit of ${String(bytesMax)}`);
      const frame = next(length);
      if (frame === undefined) return;
      length = undefined;
      take(frame);
    }
  };
  stream.on("readable", () => {
    try {
      readAll();
    } catch (error) {
      stream.destroy(toError(error));
    }
  });
}
