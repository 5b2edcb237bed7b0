import { expect, it, onTestFinished } from "vitest";
import { createEndpoint } from "../src/index.ts";

function unstarted() {
  const endpoint = createEndpoint({ protocol: "t/1", cluster: "c", id: "a", host: "127.0.0.1", handlers: {} });
  onTestFinished(() => endpoint.stop());
  return endpoint;
}

it("stop closes a listener that is still opening", async () => {
  const endpoint = unstarted();
  await Promise.all([endpoint.start(), endpoint.stop()]);
  expect(endpoint.port).toBe(0);
});

it("a second start also waits for the listener", async () => {
  const endpoint = unstarted();
  void endpoint.start();
  await endpoint.start();
  expect(endpoint.port).not.toBe(0);
});
