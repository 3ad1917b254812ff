import * as z from "zod";

import { API_VERSION, openApiDocument } from "../../src/node/gateway/http/routes/openApi.ts";
import { anchorOf, code, fenced, page, prose, sortedBy, table } from "./markdown.ts";

type Schema = z.core.JSONSchema.JSONSchema;
/** The named types that the routes have mentioned so far. */
type Types = Map<string, Schema>;

const isSchema = (value: unknown): value is Schema =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const schema = z.custom<Schema>(isSchema);
const content = z.record(z.string(), z.object({ schema, example: z.unknown().optional() }));
const parameter = z.object({
  name: z.string(),
  in: z.string(),
  required: z.boolean(),
  schema,
  example: z.string().optional(),
});
const operation = z.object({
  summary: z.string(),
  parameters: z.array(parameter).default([]),
  requestBody: z.object({ content }).optional(),
  responses: z.record(z.string(), z.object({ description: z.string(), content: content.optional() })),
});
const document = z.object({ paths: z.record(z.string(), z.record(z.string(), operation)) });
type Operation = z.infer<typeof operation>;

const JSON_TYPE = "application/json";
const FIELD_HEADINGS = ["field", "type"];

const variantsOf = (given: Schema): Schema[] => (given.oneOf ?? given.anyOf ?? []).filter(isSchema);
const hasFields = (given: Schema): boolean => given.properties !== undefined || variantsOf(given).some(hasFields);

function typeOf(given: Schema, types: Types): string {
  if (given.title !== undefined && hasFields(given)) {
    types.set(given.title, given);
    return `[${given.title}](#${anchorOf(given.title)})`;
  }
  const variants = variantsOf(given).map((each) => typeOf(each, types));
  if (variants.length > 0) return [...new Set(variants)].join(", or ");
  const values = given.const === undefined ? given.enum : [given.const];
  if (values !== undefined) return values.map((value) => code(String(value))).join(", ");
  if (isSchema(given.items)) return `list of ${typeOf(given.items, types)}`;
  const name = typeof given.type === "string" ? given.type : "any value";
  const detail = given.description ?? (given.pattern === undefined ? undefined : code(given.pattern));
  return detail === undefined ? name : `${name} (${detail})`;
}

/** Lists the fields of an object, and those of the unnamed objects inside it. */
function fieldsOf(given: Schema, types: Types, prefix = ""): string[][] {
  const inner = (each: Schema, path: string): string[][] =>
    each.title === undefined ? fieldsOf(each, types, path) : [];
  if (isSchema(given.items)) return inner(given.items, prefix.replace(/\.$/, "[]."));
  const own = Object.entries(given.properties ?? {}).flatMap(([name, field]) => {
    if (!isSchema(field)) return [];
    const optional = given.required?.includes(name) === true ? "" : ", optional";
    return [[code(prefix + name), typeOf(field, types) + optional], ...inner(field, `${prefix}${name}.`)];
  });
  return [...own, ...variantsOf(given).flatMap((each) => inner(each, prefix))];
}

/** Returns nothing for a route that curl cannot show, such as a WebSocket. */
function curl(path: string, { parameters, requestBody, responses }: Operation): string {
  const needed = parameters.filter(({ required }) => required);
  const body = requestBody?.content[JSON_TYPE]?.example;
  const lacksBody = requestBody !== undefined && body === undefined;
  if ("101" in responses || lacksBody || needed.some(({ example }) => example === undefined)) return "";
  const query = needed.filter((each) => each.in === "query").map(({ name, example = "" }) => `${name}=${example}`);
  const filled = needed.reduce((text, { name, example = "" }) => text.replace(`{${name}}`, example), path);
  const url = query.length === 0 ? filled : `${filled}?${query.join("&")}`;
  const data = body === undefined ? "" : ` -H 'content-type: ${JSON_TYPE}' -d '${JSON.stringify(body)}'`;
  return fenced("sh", `curl "$NODE${url}"${data}`);
}

function bodyOf(given: z.infer<typeof content>, types: Types): string {
  return Object.entries(given)
    .map(([media, body]) => (media === JSON_TYPE ? typeOf(body.schema, types) : code(media)))
    .join(", or ");
}

function section(heading: string, path: string, route: Operation, types: Types): string[] {
  const answers = Object.entries(route.responses).filter(([status]) => status !== "default");
  const example = route.responses["200"]?.content?.[JSON_TYPE]?.example;
  return [
    `### ${heading}`,
    prose(route.summary),
    curl(path, route),
    table(
      ["part", "type"],
      [
        ...route.parameters.map((each) => [
          `${code(each.name)} in the ${each.in}`,
          typeOf(each.schema, types) + (each.required ? "" : ", optional"),
        ]),
        ...(route.requestBody ? [["body", bodyOf(route.requestBody.content, types)]] : []),
        ...answers.map(([status, answer]) => [
          `response ${status}`,
          answer.content ? `${answer.description}: ${bodyOf(answer.content, types)}` : answer.description,
        ]),
      ],
    ),
    example === undefined
      ? ""
      : `<details><summary>Example response</summary>\n\n${fenced("json", JSON.stringify(example, null, 2))}\n\n</details>`,
  ];
}

function typeSection(name: string, given: Schema, types: Types): string[] {
  const variants = variantsOf(given);
  if (variants.length === 0) return [`### ${name}`, table(FIELD_HEADINGS, fieldsOf(given, types))];
  const forms = variants.map((each) => table(FIELD_HEADINGS, fieldsOf(each, types)) || typeOf(each, types));
  return [`### ${name}`, "It has one of these forms:", ...forms];
}

export function httpApiPage(): string {
  const types: Types = new Map();
  const routes = Object.entries(document.parse(openApiDocument(API_VERSION)).paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, route]) => ({ heading: `${method.toUpperCase()} ${path}`, path, route })),
  );
  const sections = routes.flatMap(({ heading, path, route }) => section(heading, path, route, types));
  // Describing a type can add further ones, which this loop then reaches too.
  const described: { readonly name: string; readonly blocks: string[] }[] = [];
  for (const [name, given] of types) described.push({ name, blocks: typeSection(name, given, types) });
  return page("HTTP API", [
    "[The guide](../http-api.md) shows how to submit and read. Every node serves this description at `/openapi.json`, and any route can fail with [an error code](errors.md#http-api). In the examples, `NODE` is a node's URL. Replace the heights with ones that your network has.",
    table(
      ["route", "what it does"],
      routes.map(({ heading, route }) => [`[${code(heading)}](#${anchorOf(heading)})`, route.summary]),
    ),
    "## Routes",
    ...sections,
    "## Types",
    ...sortedBy(described, ({ name }) => name).flatMap(({ blocks }) => blocks),
  ]);
}
