import { expect, it } from "vitest";
import { findSystem, systemNames } from "../src/deployment/systems.ts";
import { moveManifest } from "../src/namespaces/move.ts";
import { readManifests } from "../src/objects/manifests.ts";
import { namespaceOption } from "../src/terminal/options.ts";

const moved = (kind: string, content: object, isNamespaced = true) =>
  moveManifest({ kind, metadata: { name: "db" }, ...content }, { from: "default", to: "shop" }, isNamespaced);

it.each(await systemNames())("nothing in the moved manifests of %s refers to their former namespace", async (name) => {
  const objects = await readManifests((await findSystem(name)).manifests);
  const from = objects.find(({ metadata }) => metadata.namespace).metadata.namespace;
  const text = JSON.stringify(objects.map((object) => moveManifest(object, { from, to: "shop" }, true)));
  expect(text).not.toMatch(new RegExp(`"kind":"Namespace"|(namespace|metadata.name)":"${from}"|\\w\\.${from}[.:"]`));
});

it.each([
  ["PEERS", "a.db.default.svc:1,b.db.default.svc.cluster.local", "a.db.shop.svc:1,b.db.shop.svc.cluster.local"],
  ["POD_NAMESPACE", "default", "shop"],
  ["USER", "default", "default"],
  ["API", "https://kubernetes.default.svc", "https://kubernetes.default.svc"],
  ["BACKUP_URL", "s3://b?endpoint=http://s3.default.svc", "s3://b?endpoint=http://s3.default.svc"],
])("a move turns %s=%s into %s", (name, value, expected) => {
  expect(moved("Pod", { env: [{ name, value }] }).env).toEqual([{ name, value: expected }]);
  expect(moved("ConfigMap", { data: { [name]: value } }).data).toEqual({ [name]: expected });
});

it("a moved NetworkPolicy selects the new namespace, and still the others", () => {
  const key = "kubernetes.io/metadata.name";
  const selector = (own: string) => ({
    matchLabels: { [key]: own },
    matchExpressions: [{ key, values: [own, "dns"] }],
  });
  expect(moved("NetworkPolicy", { spec: selector("default") }).spec).toEqual(selector("shop"));
});

it("a moved Service gives up its node port, and stays headless", () => {
  const spec = { clusterIP: "None", ports: [{ port: 80, nodePort: 30_080 }] };
  expect(moved("Service", { spec }).spec).toEqual({ clusterIP: "None", ports: [{ port: 80 }] });
});

it("a moved ClusterRoleBinding does not replace the first one", () => {
  expect(moved("ClusterRoleBinding", { subjects: [{ namespace: "default" }] }, false)).toMatchObject({
    metadata: { name: "db-shop" },
    subjects: [{ namespace: "shop" }],
  });
});

it.each(["", "*", "../x", "Shop"])("--namespace %j is refused", (name) => {
  expect(() => namespaceOption(name)).toThrow("lower-case letters");
});
