import { readFileSync } from "node:fs";
import { join } from "node:path";

import ts from "typescript";
import * as z from "zod";

import { ROOT } from "../../src/base/program/installation.ts";
import { anchorOf, fenced, page, prose, sortedBy } from "./markdown.ts";
import { originOf, programOf } from "./program.ts";

/** A longer constant is data, such as an ABI. */
const CONSTANT_LINES_MAX = 12;

const withoutExport = (text: string): string => text.replace(/^export /, "");

function signatureOf(node: ts.Node): string {
  const body = ts.isFunctionLike(node) && "body" in node ? node.body : undefined;
  const text = node.getText();
  return withoutExport(body === undefined ? text : `${text.slice(0, body.getStart() - node.getStart()).trimEnd()};`);
}

/** Returns a declaration as it is written, without its implementation. */
function declarationOf(node: ts.Declaration, checker: ts.TypeChecker): string {
  if (ts.isClassDeclaration(node)) {
    const head = node.getSourceFile().text.slice(node.getStart(), node.members.pos);
    const members = node.members
      .filter((member) => !ts.isConstructorDeclaration(member) && !/^(#|private )/.test(member.getText()))
      .map((member) => {
        const comment = member.getFullText().slice(0, member.getLeadingTriviaWidth()).trimStart();
        return `  ${comment}${signatureOf(member)}`;
      });
    return [withoutExport(head), ...members, "}"].join("\n");
  }
  if (!ts.isVariableDeclaration(node)) return signatureOf(node);
  const [call] = checker.getTypeAtLocation(node).getCallSignatures();
  const name = node.name.getText();
  if (call !== undefined) return `function ${name}${checker.signatureToString(call)};`;
  return `const ${node.getText().split("\n").length > CONSTANT_LINES_MAX ? name : node.getText()};`;
}

interface Entry {
  readonly name: string;
  readonly blocks: readonly string[];
}

function entriesOf(module: ts.Symbol, checker: ts.TypeChecker, prefix = ""): Entry[] {
  return checker.getExportsOfModule(module).flatMap((exported) => {
    const [name, symbol] = [prefix + exported.name, originOf(checker, exported)];
    if ((symbol.flags & ts.SymbolFlags.Module) !== 0) return entriesOf(symbol, checker, `${name}.`);
    const text = (symbol.declarations ?? []).map((node) => declarationOf(node, checker)).join("\n");
    const comment = prose(ts.displayPartsToString(symbol.getDocumentationComment(checker)));
    const tags = symbol.getJsDocTags(checker).map((tag) => `- ${prose(ts.displayPartsToString(tag.text))}`);
    return [{ name, blocks: [`### ${name}`, comment, tags.join("\n"), text === "" ? "" : fenced("ts", text)] }];
  });
}

export function sdkPage(): string {
  const manifest = z.object({ exports: z.record(z.string(), z.string()) });
  const { exports } = manifest.parse(JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")));
  const points = Object.entries(exports).filter(([, path]) => path.endsWith(".ts"));
  const program = programOf(points.map(([, path]) => path));
  const checker = program.getTypeChecker();
  const sections = points.flatMap(([point, path]) => {
    const file = program.getSourceFile(join(ROOT, path));
    const module = file && checker.getSymbolAtLocation(file);
    if (module === undefined) throw new Error(`${path} is not a module`);
    const entries = sortedBy(entriesOf(module, checker), ({ name }) => name.toLowerCase());
    return [`## crema${point.slice(1)}`, ...entries.flatMap(({ blocks }) => blocks)];
  });
  const links = points.map(([point]) => `crema${point.slice(1)}`).map((name) => `[${name}](#${anchorOf(name)})`);
  return page("SDK", [
    `This page lists the exports of ${links.join(", ")}. \`crema/abi\` has the ABIs of [the contracts](contracts.md).`,
    "Start with [clientFromNetwork](#clientfromnetwork) and [Client](#client), or with [the guide](../integration.md).",
    ...sections,
  ]);
}
