/** Chains of several installations, in a small API that only stores ConfigMaps and Secrets. */
import { KubeError, nameOf } from "@coracle/kube";
import { expect, it } from "vitest";
import { putObjects } from "../src/backup/objects.ts";
import { readObjects } from "../src/backup/save.ts";
import { consensusKey } from "../src/keys/bech32.ts";
import { createChain } from "../src/new-chain.ts";

function namespace() {
  const objects = new Map();
  const kube = {
    list: async ({ plural }) => ({ items: [...objects.values()].filter((object) => object.plural === plural) }),
    get: async (_, name) => objects.get(name) ?? Promise.reject(new KubeError("not-found", name)),
    delete: async (_, name) => objects.delete(name),
    patch: async (_, name, { data }) => objects.set(name, { ...objects.get(name), data }),
    async create({ plural }, { metadata, data, stringData }) {
      if (objects.has(metadata.name)) throw new KubeError("already-exists", metadata.name);
      data ??= Object.fromEntries(
        Object.entries(stringData).map(([key, text]) => [key, Buffer.from(text).toString("base64")]),
      );
      objects.set(metadata.name, { plural, metadata, data });
    },
  };
  return { objects, kube };
}

const chain = (installation) => ({ installation, chainId: "mezo_31611-1", validators: 1 });

it("an interrupted creation is finished with the same keys, and a lost key is never replaced", async () => {
  const { objects, kube } = namespace();
  const create = (kind, object) =>
    nameOf(object) === "a-node-0-keystore" ? Promise.reject(new Error("away")) : kube.create(kind, object);
  await expect(createChain({ ...kube, create }, chain("a"))).rejects.toThrow("away");
  await createChain(kube, chain("a"));
  expect(objects.has("a-chain-draft")).toBe(false);
  const [validator] = JSON.parse(objects.get("a-genesis-config").data["genesis.json"]).app_state.poa.validators;
  const key = JSON.parse(atob(objects.get("a-node-0-keystore").data["priv_validator_key.json"]));
  expect(Buffer.from(consensusKey(validator.cons_pub_key_bech32)).toString("base64")).toBe(key.pub_key.value);

  objects.delete("a-node-0-keystore");
  expect(await createChain(kube, chain("a"))).toContain("no chain was created");
  expect(objects.has("a-node-0-keystore")).toBe(false);
});

it.each([
  ["mezo", "mezo-node-b"],
  ["a", "mezo"],
])(
  "a backup of %s has only its keys, and restored as %s it neither changes nor dials the original",
  async (from, to) => {
    const { objects, kube } = namespace();
    await createChain(kube, chain(from));
    const original = structuredClone([...objects]);
    await createChain(kube, chain(to));
    const replaced = objects.get(`${to}-node-0-keystore`).data;

    const saved = await readObjects({ kube, installation: from }, true);
    expect(saved.secrets.map(nameOf)).toEqual(["mezo-faucet-keystore", "mezo-node-0-keystore"]);
    await putObjects({ kube, installation: to, log() {} }, saved);

    for (const [name, object] of original) expect(objects.get(name)).toEqual(object);
    expect(objects.get(`${to}-node-0-keystore`).data).toEqual(objects.get(`${from}-node-0-keystore`).data);
    expect(objects.get(`${to}-node-0-keystore-replaced-1`).data).toEqual(replaced);
    const settings = objects.get(`${to}-node-config`).data;
    expect(settings["config.toml"]).toContain(`@${to}-node-0:26656`);
    expect(settings["app.toml"]).toContain(to === "mezo" ? '"ethereum-sidecar:7500' : `"${to}-ethereum-sidecar:7500`);
  },
);
