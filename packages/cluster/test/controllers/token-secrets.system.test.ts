import { expect, it } from "vitest";
import { worldWith } from "./support/world.ts";

const metadata = { name: "robot", namespace: "default" };
const account = { apiVersion: "v1", kind: "ServiceAccount", metadata };
const secret = {
  apiVersion: "v1",
  kind: "Secret",
  type: "kubernetes.io/service-account-token",
  metadata: { ...metadata, annotations: { "kubernetes.io/service-account.name": "robot" } },
};

it("fills a Secret with its service account's token, and deletes it with the account", async () => {
  const world = await worldWith(account, secret);
  expect(world.object("secrets", "default", "robot").data).toEqual({
    token: btoa("token of robot"),
    "ca.crt": btoa("PEM"),
    namespace: btoa("default"),
  });
  await world.registry.delete("serviceaccounts", "default", "robot");
  await world.settle();
  expect(world.registry.get("secrets", "default", "robot")).toBeUndefined();
});

it("keeps the namespace that a restored Secret names", async () => {
  const world = await worldWith(account, { ...secret, data: { namespace: btoa("original") } });
  const { data } = world.object("secrets", "default", "robot");
  expect(data).toMatchObject({ token: btoa("token of robot"), namespace: btoa("original") });
});
