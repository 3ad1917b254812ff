import { createRequire } from "node:module";
import { basename, dirname, join, normalize, relative } from "node:path";

import { Fragment, type JsonFragment } from "ethers";

import type { Installation } from "../installation.ts";
import { Surface } from "./surface.ts";

/** The parts of solc's syntax tree that are read here. */
interface SyntaxNode {
  readonly nodeType: string;
  readonly name: string;
  readonly contractKind?: string;
  readonly visibility?: string;
  readonly nodes?: readonly SyntaxNode[];
  readonly members?: readonly SyntaxNode[];
  readonly parameters?: { readonly parameters: readonly SyntaxNode[] };
  readonly returnParameters?: { readonly parameters: readonly SyntaxNode[] };
  readonly typeDescriptions?: { readonly typeString: string };
}

interface Output {
  readonly errors?: readonly { readonly severity: string; readonly formattedMessage: string }[];
  readonly sources: Readonly<Record<string, { readonly ast: SyntaxNode }>>;
  readonly contracts: Readonly<Record<string, Readonly<Record<string, { readonly abi: readonly JsonFragment[] }>>>>;
}

interface Solc {
  compile(input: string, callbacks: { import(path: string): { contents: string } }): string;
}

/** The compiled ABIs that the programs use, and the Solidity that other contracts import from `crema/contracts/…`. */
export function contractsOf(version: Installation): Surface {
  const surface = new Surface();
  const folder = normalize(dirname(version.manifest.exports["./contracts/*"] ?? "./contracts/*"));
  const files = version.files.filter((path) => path.startsWith(`${folder}/`) && !path.includes("/test/"));
  for (const path of files.filter((each) => each.endsWith(".json"))) {
    const { abi } = JSON.parse(version.read(path)) as { abi?: readonly JsonFragment[] };
    if (abi !== undefined) addAbi(surface, basename(path), abi);
  }
  const sources = files.filter((path) => path.endsWith(".sol"));
  const output = analyze(version, sources);
  for (const path of sources) {
    const imported = `crema/contracts/${relative(folder, path)}`;
    surface.add(imported, "file");
    for (const node of output.sources[path]?.ast.nodes ?? []) {
      addDefinition(surface, `${imported} ${node.name}`, node);
      const contract = output.contracts[path]?.[node.name];
      if (contract !== undefined) addAbi(surface, `${imported} ${node.name}`, contract.abi);
    }
  }
  return surface;
}

/** Asking for no bytecode makes this take seconds instead of a minute. */
function analyze(version: Installation, paths: readonly string[]): Output {
  const solc = createRequire(import.meta.url)("solc") as Solc;
  const input = {
    language: "Solidity",
    sources: Object.fromEntries(paths.map((path) => [path, { content: version.read(path) }])),
    settings: {
      evmVersion: "osaka",
      outputSelection: Object.fromEntries(paths.map((path) => [path, { "": ["ast"], "*": ["abi"] }])),
    },
  };
  const library = (path: string): { contents: string } => ({ contents: version.read(join("node_modules", path)) });
  const output = JSON.parse(solc.compile(JSON.stringify(input), { import: library })) as Output;
  const error = output.errors?.find(({ severity }) => severity === "error");
  if (error !== undefined)
    throw new Error(`the contracts of ${version.name} do not compile: ${error.formattedMessage}`);
  return output;
}

function addAbi(surface: Surface, name: string, abi: readonly JsonFragment[]): void {
  surface.add(name, "contract");
  for (const fragment of abi.map((item) => Fragment.from(item))) {
    surface.add(`${name}: ${fragment.format("minimal")}`, fragment.type);
  }
}

/** Adds what an ABI does not show: structs, enums, and the internal functions of libraries. */
function addDefinition(surface: Surface, name: string, node: SyntaxNode): void {
  const { nodeType, members = [], nodes = [] } = node;
  const typeOf = ({ typeDescriptions }: SyntaxNode): string => typeDescriptions?.typeString ?? "";
  if (nodeType === "StructDefinition") {
    surface.add(`${name} { ${members.map((member) => `${typeOf(member)} ${member.name}`).join("; ")} }`, "struct");
  }
  if (nodeType === "EnumDefinition") {
    for (const [index, member] of members.entries()) surface.add(`${name}.${member.name} = ${index}`, "variant");
  }
  if (node.contractKind !== "library") return;
  for (const each of nodes) {
    if (each.nodeType !== "FunctionDefinition" || each.visibility !== "internal") continue;
    const [takes, gives] = [each.parameters, each.returnParameters].map((list) =>
      list?.parameters.map(typeOf).join(", "),
    );
    surface.add(`${name}: ${each.name}(${takes ?? ""}) returns (${gives ?? ""})`, "internal function");
  }
}
