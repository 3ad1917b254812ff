import { describeProblem, NODE_PROBLEMS, type NodeProblem } from "../../src/node/health/problems.ts";
import { problemKinds } from "../../src/protocol/api/problemKinds.ts";
import { code, page, table } from "./markdown.ts";

const isProblem = (name: string): name is NodeProblem => NODE_PROBLEMS.includes(name);

export function errorsPage(): string {
  const problems = NODE_PROBLEMS.filter(isProblem).map((name) => describeProblem({ code: name, ageMs: 300_000 }));
  return page("Error codes", [
    "See also [the SDK's errors](../integration.md#1-submit-a-transaction), [the contracts' errors](contracts.md) and [exit codes](../operating/README.md#exit-codes-and-output).",
    "## HTTP API",
    "A failure is an RFC 9457 problem. The meaning and the status of its `code` never change, but a later release may add codes.",
    table(
      ["code", "status", "meaning"],
      Object.entries(problemKinds).map(([name, { status, title }]) => [code(name), String(status), title]),
    ),
    "## A node's health",
    "[`crema health`](../operating/health.md), `/readyz` and the metric `crema_problem` report these codes. The times are examples.",
    table(
      ["code", "message", "what to do"],
      problems.map((each) => [code(each.code), each.message, each.remedy]),
    ),
  ]);
}
