/** What `coracle down` does with the state of a chain that no chart lists. */
import { expect, it } from "vitest";
import { itemName } from "../src/deployment/deployment.ts";
import { namedSystem } from "../src/deployment/named-system.ts";
import { findSystem } from "../src/deployment/systems.ts";
import { planRemoval } from "../src/removal/plan.ts";

const object = (kind, name, metadata = {}) => ({ kind, metadata: { name, namespace: "apps", ...metadata } });
const labelled = (system, name) => ({ labels: { "coracle.dev/system": system, "coracle.dev/installation": name } });

async function removal(name, installation, objects, deletesData) {
  const list = async ({ plural }, { labelSelector }) => ({
    items: objects.filter(
      ({ kind, metadata }) => `${kind.toLowerCase()}s` === plural && (!labelSelector || metadata.labels),
    ),
  });
  const system = namedSystem(await findSystem(name), installation);
  const kube = { list, get: async () => undefined };
  const deployment = { system, installation, kube, items: [], namespaces: ["apps"], isLabelled: installation !== name };
  const { toDelete, spared } = await planRemoval(deployment, deletesData);
  return { deleted: toDelete.map(itemName).sort(), spared };
}

it.each(["shop", "mezo"])("the genesis and keys of %s go only with its data, and copies are named", async (name) => {
  const copies = [0, 7].map((node) => `${name}-node-${node}-keystore-replaced-1`);
  const objects = [
    object("ConfigMap", `${name}-genesis-config`, labelled("mezo", name)),
    object("Secret", `${name}-node-0-keystore`, labelled("mezo", name)),
    ...[...copies, `${name}-2-node-0-keystore-replaced-1`].map((copy) => object("Secret", copy)),
  ];
  expect((await removal("mezo", name, objects, false)).deleted).toEqual([]);
  expect(await removal("mezo", name, objects, true)).toEqual({
    deleted: [`configmap/${name}-genesis-config`, `secret/${name}-node-0-keystore`],
    spared: copies,
  });
});

it("a rollup's vault goes with its signers' keys, so that the next one takes no deposits into it", async () => {
  const objects = [
    object("ConfigMap", "shop-dashboard", {
      ...labelled("mojave", "shop"),
      annotations: { "coracle.dev/chart": "mojave" },
    }),
    ...["shop-custody", "shop-extra", "mojave-custody"].map((name) => object("ConfigMap", name)),
  ];
  expect((await removal("mojave", "shop", objects, false)).deleted).toEqual(["configmap/shop-dashboard"]);
  expect((await removal("mojave", "shop", objects, true)).deleted).toEqual([
    "configmap/shop-custody",
    "configmap/shop-dashboard",
  ]);
});

it("a chart's Secret stays while a neighbour uses it", async () => {
  const ofChart = { ...labelled("kvstore", "cache"), annotations: { "coracle.dev/chart": "kvstore" } };
  const volumes = [{ secret: { secretName: "cache-auth" } }];
  const objects = [
    ...["cache-auth", "cache-members"].map((name) => object("Secret", name, ofChart)),
    { ...object("StatefulSet", "queue"), spec: { template: { spec: { volumes } } } },
  ];
  expect(await removal("kvstore", "cache", objects, true)).toEqual({
    deleted: ["secret/cache-members"],
    spared: ["cache-auth"],
  });
});
