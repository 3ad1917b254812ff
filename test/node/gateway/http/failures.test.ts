import { Socket } from "node:net";

import { expect, it, vi } from "vitest";

import { refuseSocket } from "../../../../src/node/gateway/http/errors/failures.ts";
import { systemClock } from "../../../../src/base/runtime/clock.ts";

it("asks for a request again if it timed out, instead of calling it invalid", () => {
  const socket = new Socket();
  const end = vi.spyOn(socket, "end").mockReturnValue(socket);
  refuseSocket(Object.assign(new Error("timeout"), { code: "ERR_HTTP_REQUEST_TIMEOUT" }), socket, systemClock);
  expect(end.mock.calls[0]?.[0]).toMatch(/^HTTP\/1.1 503 .*"code":"not-ready".*did not arrive in time/s);
  socket.destroy();
});
