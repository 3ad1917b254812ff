import { expect, it } from "vitest";

import { API_VERSION, openApiDocument } from "../../../../src/node/gateway/http/routes/openApi.ts";
import { OTHER_ROUTES } from "../../../../src/node/gateway/http/routes/otherRoutes.ts";
import { routes } from "../../../../src/node/gateway/http/routes/table.ts";

it("the OpenAPI document matches its snapshot", async () => {
  const text = `${JSON.stringify(openApiDocument(API_VERSION), null, 2)}\n`;
  await expect(text).toMatchFileSnapshot("../../../snapshots/openapi.json");
});

it("describes every route, with its parameters and no empty schemas", () => {
  const { paths }: { paths?: Record<string, Record<string, { operationId: string }>> } = openApiDocument(API_VERSION);
  const operations = Object.values(paths ?? {}).flatMap((path) =>
    Object.values(path).map(({ operationId }) => operationId),
  );
  expect(operations.sort()).toEqual([...Object.keys(routes), "stream", ...OTHER_ROUTES.map(({ name }) => name)].sort());
  expect(JSON.stringify(paths)).not.toContain('"schema":{}');
});
