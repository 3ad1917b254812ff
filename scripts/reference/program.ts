import { dirname, join } from "node:path";

import ts from "typescript";

import { ROOT } from "../../src/base/program/installation.ts";

/** Parses these files and their relative imports. Libraries and build output are left out, so they cannot change a page. */
export function programOf(paths: readonly string[]): ts.Program {
  const options: ts.CompilerOptions = {
    target: ts.ScriptTarget.ES2024,
    module: ts.ModuleKind.ESNext,
    lib: ["lib.es2024.d.ts"],
    types: [],
    strict: true,
  };
  const host = ts.createCompilerHost(options, true);
  host.resolveModuleNameLiterals = (names, from) =>
    names.map(({ text }) => {
      const isOurs = /^\..*\.ts$/.test(text) && !text.includes("/ethers-contracts/");
      const resolved = { resolvedFileName: join(dirname(from), text), extension: ts.Extension.Ts };
      return { resolvedModule: isOurs ? resolved : undefined };
    });
  return ts.createProgram(
    paths.map((path) => join(ROOT, path)),
    options,
    host,
  );
}

/** Follows imports and re-exports. */
export function originOf(checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol {
  return (symbol.flags & ts.SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol);
}
