import ts from "typescript";

import type { Installation } from "../installation.ts";
import { Surface } from "./surface.ts";

/**
 * What a running program does not show, found by scanning all source files: the labels of metrics that have no sample yet,
 * and the names of JSON-RPC methods.
 */
export function declaredBy(version: Installation): Surface {
  const surface = new Surface();
  const paths = version.files.filter((path) => path.endsWith(".ts") && !/(^|\/)test\//.test(path));
  const files = paths.map((path) =>
    nodesOf(ts.createSourceFile(path, version.read(path), ts.ScriptTarget.Latest, true)),
  );
  const constants = constantsIn(files.flat());
  for (const nodes of files) {
    addMetrics(surface, nodes, constants);
    for (const node of nodes.filter(ts.isStringLiteralLike)) {
      // A name that is passed to a function is a call to someone else's method.
      const isServed = /^(crema|conductor)_[a-z]+([A-Z][a-z]+)*$/.test(node.text) && !ts.isCallExpression(node.parent);
      if (isServed && !surface.entries.has(node.text)) surface.add(node.text, "JSON-RPC method");
    }
  }
  return surface;
}

function nodesOf(file: ts.SourceFile): readonly ts.Node[] {
  const nodes: ts.Node[] = [];
  const visit = (node: ts.Node): void => {
    nodes.push(node);
    node.forEachChild(visit);
  };
  visit(file);
  return nodes;
}

function textOf(node: ts.Node | undefined): string | undefined {
  return node !== undefined && ts.isStringLiteralLike(node) ? node.text : undefined;
}

function constantsIn(nodes: readonly ts.Node[]): ReadonlyMap<string, string | undefined> {
  const declarations = nodes.filter(ts.isVariableDeclaration).filter(({ name }) => /^[A-Z_]+$/.test(name.getText()));
  return new Map(declarations.map(({ name, initializer }) => [name.getText(), textOf(initializer)]));
}

function propertyOf(object: ts.Node | undefined, key: string): ts.Expression | undefined {
  if (object === undefined || !ts.isObjectLiteralExpression(object)) return undefined;
  return object.properties.filter(ts.isPropertyAssignment).find(({ name }) => name.getText() === key)?.initializer;
}

/** A function that creates a metric, and may put a prefix before its name. */
interface Helper {
  readonly prefix: string;
  readonly kind: string;
  readonly labels: ts.Expression | undefined;
}

/** Finds `new Gauge({ name, labelNames })` and its kin, written out or called through a helper in the same file. */
function addMetrics(
  surface: Surface,
  nodes: readonly ts.Node[],
  constants: ReadonlyMap<string, string | undefined>,
): void {
  const add = (name: string, kind: string, labels: ts.Node | undefined): void => {
    surface.add(name, kind);
    const elements = labels !== undefined && ts.isArrayLiteralExpression(labels) ? labels.elements : [];
    for (const label of elements) surface.add(`${name}{${textOf(label) ?? ""}}`, "label");
  };
  const helpers = new Map<string | undefined, Helper>();
  for (const node of nodes.filter(ts.isNewExpression)) {
    const kind = node.expression.getText().toLowerCase();
    if (!/^(gauge|counter|histogram|summary)$/.test(kind)) continue;
    const [name, labels] = ["name", "labelNames"].map((key) => propertyOf(node.arguments?.[0], key));
    const fullName = textOf(name) ?? constants.get(name?.getText() ?? "");
    if (fullName !== undefined) add(fullName, kind, labels);
    else {
      const helper = ts.findAncestor(node, (at) => ts.isVariableDeclaration(at) || ts.isFunctionDeclaration(at));
      const prefix = name !== undefined && ts.isTemplateExpression(name) ? name.head.text : "";
      helpers.set(helper?.name?.getText(), { prefix, kind, labels });
    }
  }
  for (const call of nodes.filter(ts.isCallExpression)) {
    const [helper, name] = [helpers.get(call.expression.getText()), textOf(call.arguments[0])];
    if (helper === undefined || name === undefined) continue;
    add(helper.prefix + name, helper.kind, call.arguments.find(ts.isArrayLiteralExpression) ?? helper.labels);
  }
}
