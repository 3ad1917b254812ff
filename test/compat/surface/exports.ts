import { join, relative } from "node:path";
import { readFileSync } from "node:fs";

import ts from "typescript";

import type { Installation } from "../installation.ts";
import { Surface } from "./surface.ts";

interface Reading {
  readonly surface: Surface;
  readonly checker: ts.TypeChecker;
  /** False for libraries, and for TypeChain's output, which exists only after a build. The ABIs cover that. */
  readonly isOurs: (node: ts.Node) => boolean;
}

/** Every entry point of the package, every name that it exports, and the members of its types and namespaces. */
export function exportsOf(version: Installation): Surface {
  const surface = new Surface();
  const entries = Object.entries(version.manifest.exports);
  for (const entry of [...entries.map(([name]) => name), ...addedByPacking(version)]) {
    surface.add(`crema${entry.slice(1)}`, "entry point");
  }
  const modules = entries.filter(([, path]) => path.endsWith(".ts"));
  const program = compile(
    version,
    modules.map(([, path]) => join(version.root, path)),
  );
  const checker = program.getTypeChecker();
  const files = new Set(version.files);
  const isOurs = (node: ts.Node): boolean => files.has(relative(version.root, node.getSourceFile().fileName));
  for (const [entry, path] of modules) {
    const file = program.getSourceFile(join(version.root, path));
    const module = file && checker.getSymbolAtLocation(file);
    if (module !== undefined) addModule({ surface, checker, isOurs }, `crema${entry.slice(1)}: `, module);
  }
  return surface;
}

/** The entry points that the `prepack` script writes into the published package.json. */
function addedByPacking(version: Installation): readonly string[] {
  const script = readFileSync(version.entryOf("prepack"), "utf8");
  return [...script.matchAll(/^\s*"(\.\/[\w/*]+)":/gm)].map(([, entry]) => entry!);
}

function compile(version: Installation, roots: readonly string[]): ts.Program {
  const { compilerOptions } = JSON.parse(version.read("tsconfig.json")) as { compilerOptions: object };
  const { options } = ts.convertCompilerOptionsFromJson({ ...compilerOptions, types: ["node"] }, version.root);
  return ts.createProgram(roots, options);
}

function addModule(reading: Reading, prefix: string, module: ts.Symbol): void {
  const { surface, checker, isOurs } = reading;
  for (const exported of checker.getExportsOfModule(module)) {
    const name = `${prefix}${exported.name}`;
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    if (symbol.declarations?.some(isOurs) !== true) surface.add(name, "export from elsewhere");
    else if (symbol.flags & ts.SymbolFlags.Module) {
      surface.add(name, "namespace");
      addModule(reading, `${name}.`, symbol);
    } else {
      const isTypeOnly = exported.declarations?.some(ts.isTypeOnlyExportDeclaration) === true;
      if (symbol.flags & ts.SymbolFlags.Value && !isTypeOnly) addValue(surface, name, checker.getTypeOfSymbol(symbol));
      if (symbol.flags & ts.SymbolFlags.Type) addType(reading, name, checker.getDeclaredTypeOfSymbol(symbol));
    }
  }
}

function addValue(surface: Surface, name: string, type: ts.Type): void {
  const [call] = type.getCallSignatures();
  const [signature = call] = type.getConstructSignatures();
  if (signature === undefined) {
    surface.add(name, "value");
    return;
  }
  const argumentsOf = signature.parameters.map((parameter, index) => ({ parameter, label: `argument ${index + 1}` }));
  const required = argumentsOf.filter(({ parameter }) => !isOptional(parameter)).map(({ label }) => label);
  surface.add(name, signature === call ? "function" : "class", required);
  for (const { label } of argumentsOf) surface.add(`${name}, ${label}`, "argument");
}

function isOptional({ valueDeclaration: at }: ts.Symbol): boolean {
  return (
    at !== undefined && ts.isParameter(at) && (at.questionToken ?? at.initializer ?? at.dotDotDotToken) !== undefined
  );
}

function addType({ surface, checker, isOurs }: Reading, name: string, type: ts.Type): void {
  surface.add(`${name} (type)`, "type");
  for (const part of type.isUnion() ? type.types : [type]) {
    if (part.isStringLiteral()) surface.add(`${name} = "${part.value}"`, "variant");
    if (!(part.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection))) continue;
    for (const member of checker.getPropertiesOfType(part)) {
      const [at] = member.declarations ?? [];
      if (at === undefined || !isOurs(at) || !isPublic(member, at)) continue;
      const memberType = checker.getTypeOfSymbol(member);
      addValue(surface, `${name}#${member.name}`, memberType);
      if (type.isUnion() && memberType.isStringLiteral()) {
        surface.add(`${name}#${member.name} = "${memberType.value}"`, "variant");
      }
    }
  }
}

/** TypeScript names private fields `#…`, and members whose key is a symbol `__@…`. */
function isPublic({ name }: ts.Symbol, at: ts.Declaration): boolean {
  const isHidden = ts.getCombinedModifierFlags(at) & ts.ModifierFlags.NonPublicAccessibilityModifier;
  return !isHidden && !/^(#|__[@#])/.test(name);
}
