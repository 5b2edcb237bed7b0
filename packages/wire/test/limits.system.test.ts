import { until } from "@coracle/testing";
import { expect, it } from "vitest";
import { DEFAULT_LIMITS } from "../src/options.ts";
import { startEndpoint } from "./start-endpoint.ts";

it("a limit that is given as undefined keeps its default", async () => {
  const limits = { maxRequests: undefined };
  const b = await startEndpoint("b", { limits, handlers: { request: async (_from, _method, payload) => payload } });
  const a = await startEndpoint("a", { limits });
  a.setPeers([{ id: "b", host: "127.0.0.1", port: b.port }]);
  await until(() => a.isConnected("b"));
  const requests = Array.from({ length: DEFAULT_LIMITS.maxRequests + 1 }, () => a.request("b", "echo", Buffer.of()));
  expect((await Promise.allSettled(requests)).at(-1)?.status).toBe("rejected");
});
