import { openPayloadFiles, type PayloadFiles } from "../../src/node/chain/payloadFiles.ts";
import { SimulatedDisk } from "../base/storage/simulatedFileSystem.ts";
import { seededRandom } from "./seededRandom.ts";

/** Real payload files on an in-memory disk. Reopening them on the same disk simulates a restart. */
export function memoryPayloads(disk = new SimulatedDisk(seededRandom(1n)), fileBytes?: number): Promise<PayloadFiles> {
  return openPayloadFiles(disk.fileSystem, "payloads", fileBytes);
}
