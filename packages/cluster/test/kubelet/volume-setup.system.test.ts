import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type Fixture, openFixture } from "./cluster-fixture.ts";

const changes = {
  ConfigMap: ({ registry }: Fixture) =>
    registry.modify("configmaps", "default", "settings", (draft) => {
      draft.data = { ConfigMap: "new" };
    }),
  label: ({ registry }: Fixture) =>
    registry.modify("pods", "default", "web", ({ metadata }) => {
      metadata!.labels = { age: "new" };
    }),
};

it.each(["ConfigMap", "label"] as const)("a volume shows a %s that changes while it is set up", async (name) => {
  // The token is asked for after the other sources of the volume were read.
  const fixture: Fixture = await openFixture("plain", {
    issueToken: async () => {
      await changes[name](fixture);
      return { token: "token", expiresAt: Date.now() + 3_600_000 };
    },
  });
  onTestFinished(() => fixture.close());
  const metadata = { name: "settings", namespace: "default" };
  await fixture.registry.create("configmaps", { metadata, data: { ConfigMap: "old" } });
  const sources = [
    { configMap: { name: "settings" } },
    { downwardAPI: { items: [{ path: "label", fieldRef: { fieldPath: "metadata.labels['age']" } }] } },
    { serviceAccountToken: { path: "token" } },
  ];
  const spec = { containers: [{ name: "main", image: "unknown" }], volumes: [{ name: "all", projected: { sources } }] };
  await fixture.run("web", spec, { labels: { age: "old" } });
  const pods = join(fixture.dir, "pods");
  const shown = () => readFileSync(join(pods, readdirSync(pods)[0] ?? "", "volumes", "all", name), "utf8");
  await expect.poll(shown).toBe("new");
});

it("a pod gets no token if its ServiceAccount turns automounting off", async () => {
  const fixture = await openFixture("plain");
  onTestFinished(() => fixture.close());
  await fixture.registry.create("serviceaccounts", {
    metadata: { name: "tokenless" },
    automountServiceAccountToken: false,
  });
  const containers = [{ name: "main", image: "unknown" }];
  await fixture.run("web", { serviceAccountName: "tokenless", containers, volumes: [{ name: "data" }] });
  await fixture.until("web", (pod) => pod?.status?.podIP !== undefined);
  const pods = join(fixture.dir, "pods");
  expect(readdirSync(join(pods, readdirSync(pods)[0], "volumes"))).toEqual(["data"]);
});
