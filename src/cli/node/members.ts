import { isReadByPerson, printNotice } from "../../base/program/terminal.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { askForMembers } from "../../node/admin/adminClient.ts";
import type { Members } from "../../node/admin/adminMessages.ts";
import { columns, report, table, type ReportOptions } from "../output/report.ts";

interface Options extends ReportOptions {
  readonly dataDir: string;
  readonly addressBook?: string;
  readonly l1Url?: string;
}

type Names = ReadonlyMap<number, string>;

/** `crema members`. */
export async function showMembers(options: Options): Promise<void> {
  const members = await askForMembers(options.dataDir);
  const text = isReadByPerson(options)
    ? describeMembers(members, await readNames(options))
    : table(members.map(({ address, connected }) => [address ?? "unknown", connectionOf(connected)]));
  report(options, { text, value: { members: members.map(({ address, connected }) => ({ address, connected })) } });
}

export function describeMembers(members: Members, names?: Names): string {
  if (members.length === 0)
    return "The node has no other members to connect to, because it is in no committee with any.";
  const rows = members
    .toSorted((a, b) => (a.validator ?? Number.MAX_SAFE_INTEGER) - (b.validator ?? Number.MAX_SAFE_INTEGER))
    .map(({ validator, address, connected }) => [
      String(validator ?? "unknown"),
      ...(names === undefined ? [] : [names.get(validator ?? 0) ?? ""]),
      address ?? "unknown",
      connectionOf(connected),
    ]);
  const connected = members.filter((member) => member.connected).length;
  return [
    `The node is connected to ${String(connected)} of ${String(members.length)} other members.`,
    columns(["validator", ...(names === undefined ? [] : ["name"]), "address", "connection"], rows),
    ...(names === undefined ? ["Their names are on L1: add --address-book and --l1-url to see them."] : []),
  ].join("\n\n");
}

function connectionOf(isConnected: boolean): string {
  return isConnected ? "connected" : "not connected";
}

/** A node does not keep names. The list is useful without them, so a failure is only a warning. */
async function readNames({ addressBook, l1Url }: Options): Promise<Names | undefined> {
  if (addressBook === undefined || l1Url === undefined) return undefined;
  const { withL1 } = await import("../staking/connection.ts");
  try {
    const validators = await withL1({ addressBook, l1Url }, ({ stakes }) => stakes.validators());
    return new Map(validators.map(({ id, name }) => [id, name]));
  } catch (error) {
    printNotice(`warning: the names could not be read from L1: ${messageOf(error)}`);
    return new Map();
  }
}
