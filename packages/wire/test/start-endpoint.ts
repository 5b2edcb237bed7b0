import { onTestFinished } from "vitest";
import { createEndpoint, type WireEndpoint, type WireOptions } from "../src/index.ts";

/** Starts an endpoint on loopback that reconnects quickly. It is stopped at the end of the test. */
export async function startEndpoint(id: string, options: Partial<WireOptions>): Promise<WireEndpoint> {
  const defaults = { protocol: "t/1", cluster: "c", id, host: "127.0.0.1", port: 0, handlers: {} };
  const limits = { retryMinMs: 5, retryMaxMs: 20, ...options.limits };
  const endpoint = createEndpoint({ ...defaults, ...options, limits });
  onTestFinished(() => endpoint.stop());
  await endpoint.start();
  return endpoint;
}
