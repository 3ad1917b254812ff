/** Reads the metrics from their declarations, because most of them exist only in a running program. */
import { globSync } from "node:fs";
import { relative } from "node:path";

import ts from "typescript";

import { ROOT } from "../../src/base/program/installation.ts";
import { code, page, sortedBy, table } from "./markdown.ts";
import { originOf, programOf } from "./program.ts";

/** A metric belongs to the first folder that contains its declaration. */
const FOLDERS = [
  ["src/node/gateway/", "Gateway"],
  ["src/node/", "Node"],
  ["relayer/", "Relayer"],
  ["src/opstack/", "OP Stack programs"],
  ["src/marketMaker/", "Market maker"],
  ["", "Shared"],
] as const;

/** The arguments of the helpers through which a metric is declared. */
type Bindings = ReadonlyMap<ts.Node, ts.Expression | undefined>;

interface Source {
  readonly checker: ts.TypeChecker;
  readonly calls: readonly ts.CallExpression[];
}

function declarationOf({ checker }: Source, name: ts.Node): ts.Declaration | undefined {
  const symbol = ts.isShorthandPropertyAssignment(name.parent)
    ? checker.getShorthandAssignmentValueSymbol(name.parent)
    : checker.getSymbolAtLocation(name);
  return symbol && originOf(checker, symbol).valueDeclaration;
}

/** Evaluates a string or a list of strings. Returns the parameter that it depends on if that has no argument yet. */
function evaluate(source: Source, node: ts.Node | undefined, bindings: Bindings): string | ts.ParameterDeclaration {
  const join = (parts: readonly ts.Node[], separator: string): string | ts.ParameterDeclaration => {
    const values = parts.map((part) => evaluate(source, part, bindings));
    const texts = values.filter((value) => typeof value === "string");
    return values.find((value) => typeof value !== "string") ?? texts.join(separator);
  };
  if (node === undefined) return "";
  if (ts.isStringLiteralLike(node) || ts.isTemplateLiteralToken(node)) return node.text;
  if (ts.isAsExpression(node)) return evaluate(source, node.expression, bindings);
  if (ts.isArrayLiteralExpression(node)) return join(node.elements, ", ");
  if (ts.isTemplateExpression(node)) {
    return join([node.head, ...node.templateSpans.flatMap((span) => [span.expression, span.literal])], "");
  }
  const found = ts.isIdentifier(node) ? declarationOf(source, node) : undefined;
  if (found && ts.isVariableDeclaration(found)) return evaluate(source, found.initializer, bindings);
  if (found && ts.isParameter(found)) {
    return bindings.has(found) ? evaluate(source, bindings.get(found) ?? found.initializer, bindings) : found;
  }
  throw new Error(`${node.getSourceFile().fileName}: declare the metric with literals, not with ${node.getText()}`);
}

/** Returns the values of `nodes` for each call of the helpers around them. */
function instances(source: Source, nodes: readonly (ts.Node | undefined)[], bindings: Bindings): string[][] {
  const values = nodes.map((node) => evaluate(source, node, bindings));
  const helper = values.find((value) => typeof value !== "string")?.parent;
  if (helper === undefined) return [values.filter((value) => typeof value === "string")];
  const declared = ts.isFunctionDeclaration(helper) ? helper : helper.parent;
  const calls = source.calls.filter((call) => declarationOf(source, call.expression) === declared);
  if (calls.length === 0) throw new Error(`${helper.getSourceFile().fileName}: a metric's helper is never called`);
  return calls.flatMap((call) => {
    const given = helper.parameters.map((parameter, index) => [parameter, call.arguments[index]] as const);
    return instances(source, nodes, new Map([...bindings, ...given]));
  });
}

function optionOf({ arguments: given }: ts.NewExpression, name: string): ts.Node | undefined {
  const options = given?.find(ts.isObjectLiteralExpression);
  const property = options?.properties.find((each) => each.name?.getText() === name);
  return property && ts.isPropertyAssignment(property) ? property.initializer : property?.name;
}

export function metricsPage(): string {
  const program = programOf(globSync("{src,relayer}/**/*.ts", { cwd: ROOT }).sort());
  const calls: ts.CallExpression[] = [];
  const declarations: ts.NewExpression[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && ts.isIdentifier(node.expression)) calls.push(node);
    if (ts.isNewExpression(node) && /^(Gauge|Counter|Histogram|Summary)$/.test(node.expression.getText())) {
      declarations.push(node);
    }
    node.forEachChild(visit);
  };
  program
    .getSourceFiles()
    .filter((file) => !file.isDeclarationFile)
    .forEach(visit);
  const source = { checker: program.getTypeChecker(), calls };
  const metrics = declarations.flatMap((node) => {
    const path = relative(ROOT, node.getSourceFile().fileName);
    const group = FOLDERS.find(([folder]) => path.startsWith(folder))?.[1];
    const options = ["name", "labelNames", "help"].map((name) => optionOf(node, name));
    return instances(source, options, new Map()).map(([name = "", labels = "", help = ""]) => ({
      group,
      row: [code(name), node.expression.getText().toLowerCase(), labels, help],
    }));
  });
  return page("Metrics", [
    "Programs serve these at `/metrics`, and a gateway also serves those of its node. [Health](../operating/health.md#monitoring) describes the alerts and dashboards. The standard metrics for CPU time and memory begin with `crema_process_` for a node, and with `crema_gateway_process_` for its gateway.",
    ...FOLDERS.flatMap(([, title]) => {
      const rows = metrics.filter(({ group }) => group === title).map(({ row }) => row);
      const sorted = sortedBy(rows, (row) => row.join());
      return rows.length === 0 ? [] : [`## ${title}`, table(["metric", "type", "labels", "meaning"], sorted)];
    }),
  ]);
}
