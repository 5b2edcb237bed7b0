/** Reads the Secrets with no more rights than the backup agent's Role gives. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { KubeError, nameOf } from "@coracle/kube";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";
import { readKeySecrets } from "../../src/backup/keys.ts";

const allowed = readFileSync(join(root, "systems/mezo/backup-agent.yaml"), "utf8").split(/[\s,[\]]+/);

async function savedOf(secretName, others: string[]) {
  const spec = { containers: [{ name: "mezo-node" }], volumes: [{ secret: { secretName } }] };
  const kube = {
    async list({ plural }) {
      if (plural === "secrets") throw new KubeError("forbidden", "no list");
      return { items: [{ spec: { template: { spec } } }] };
    },
    async get(_, name) {
      if (!allowed.includes(name)) throw new KubeError("forbidden", name);
      if (![secretName, ...others].includes(name)) throw new KubeError("not-found", name);
      return { metadata: { name } };
    },
  };
  return (await readKeySecrets({ kube })).map(nameOf).sort();
}

it("the agent finds the keys of former validators, and replaced keys after a gap", async () => {
  const others = ["mezo-node-3-keystore-replaced-2", "mezo-node-9-keystore"];
  expect(await savedOf("mezo-node-0-keystore", others)).toEqual(["mezo-node-0-keystore", ...others]);
});

it("the agent fails and names the Secret if there may be keys beyond its Role", async () => {
  await expect(savedOf("mezo-node-10-keystore", [])).rejects.toThrow("mezo-node-10-keystore may have keys");
  await expect(savedOf("mezo-node-0-keystore", ["mezo-node-0-keystore-replaced-5"])).rejects.toThrow("replaced-6");
});
