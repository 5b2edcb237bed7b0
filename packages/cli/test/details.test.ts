/** Details of pods that serve them over HTTP. */
import { KubeError } from "@coracle/kube";
import { expect, it, vi } from "vitest";
import { detailsOf } from "../src/connection/details.ts";

const rule = { command: ["status"], httpGet: { port: "health", path: "/status" }, columns: {} };
const pod = {
  metadata: { name: "node-0", namespace: "shop" },
  spec: { containers: [{ name: "main", ports: [{ name: "health", containerPort: 9595 }] }] },
  status: { containerStatuses: [{ name: "main", state: { running: {} } }] },
};

/** Only a command needs `config`. */
async function ask(raw) {
  const config = vi.fn(() => Promise.reject(new TypeError("no command can run here")));
  const details = await detailsOf(rule, [pod], { kube: { raw }, config });
  return { details: [...details], commands: config.mock.calls.length };
}

it("a pod's status details come through the API server's proxy without a command, even if the pod is not ready", async () => {
  expect(await ask(async ({ path }) => ({ path }))).toEqual({
    details: [["node-0", { path: "/api/v1/namespaces/shop/pods/node-0:9595/proxy/status" }]],
    commands: 0,
  });
});

it.each([
  ["is not run if the pod has no such page", 404, 0],
  ["is run if the user may not use the proxy", 403, 1],
  ["is run if the API server can't reach the pod", 503, 1],
])("the fallback command for pod details %s", async (_, status, commands) => {
  const error = new KubeError("unavailable", "refused", { status });
  expect(await ask(() => Promise.reject(error))).toEqual({ details: [], commands });
});
