import type { Surface } from "./surface.ts";

interface Schema {
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly type?: string;
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
}

interface Body {
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

interface Operation {
  readonly parameters?: readonly { readonly name: string; readonly in: string; readonly required: boolean }[];
  readonly requestBody?: Body;
  readonly responses: Readonly<Record<string, Body>>;
}

export interface OpenApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

/** Adds every operation of a document, with its parameters, media types and fields. */
export function addOpenApi(surface: Surface, { paths, components }: OpenApiDocument): void {
  for (const [path, operations] of Object.entries(paths)) {
    for (const [method, { parameters = [], requestBody, responses }] of Object.entries(operations)) {
      const route = `${method.toUpperCase()} ${path.replace(/\{\w+\}/g, "{}")}`;
      const query = parameters.filter((parameter) => parameter.in === "query");
      const requiredFields = requestBody?.content?.["application/json"]?.schema.required ?? [];
      const requiredParameters = query.filter(({ required }) => required).map(({ name }) => `?${name}`);
      surface.add(route, "route", [...requiredParameters, ...requiredFields]);
      for (const { name } of query) surface.add(`${route} ?${name}`, "parameter");
      for (const [side, body] of Object.entries({ request: requestBody, response: responses["200"] })) {
        for (const type of Object.keys(body?.content ?? {})) surface.add(`${route} ${side} as ${type}`, "media type");
        addFields(surface, `${route} ${side}`, body?.content?.["application/json"]?.schema);
      }
    }
  }
  for (const [name, schema] of Object.entries(components.schemas)) addFields(surface, name, schema);
}

function addFields(surface: Surface, prefix: string, schema: Schema | undefined): void {
  if (schema === undefined) return;
  for (const variant of [...(schema.oneOf ?? []), ...(schema.anyOf ?? [])]) addFields(surface, prefix, variant);
  addFields(surface, `${prefix}[]`, schema.items);
  for (const [name, inner] of Object.entries(schema.properties ?? {})) {
    surface.add(`${prefix}.${name}`, inner.type ?? "field");
    const values = inner.const === undefined ? (inner.enum ?? []) : [inner.const];
    for (const value of values) surface.add(`${prefix}.${name} = ${JSON.stringify(value)}`, "variant");
    addFields(surface, `${prefix}.${name}`, inner);
  }
}

/** The released SDK refuses fields and variants that it does not know, so the responses that it knows must not grow. */
export function additionsToResponses(released: Surface, current: Surface): readonly string[] {
  return [...current.entries.keys()].filter((name) => {
    const route = /^(.*) response[.[]/.exec(name)?.[1];
    return route !== undefined && released.entries.has(route) && !released.entries.has(name) && !isOptIn(route);
  });

  /** A route with a new parameter may send more to those who pass it. Then only the released SDK itself can tell. */
  function isOptIn(route: string): boolean {
    return [...current.entries.keys()].some((name) => name.startsWith(`${route} ?`) && !released.entries.has(name));
  }
}
