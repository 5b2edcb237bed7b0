/** A rollup beside one that a chart has named shop-mojave. */
import { expect, it } from "vitest";
import { TestBitcoin } from "../src/drill/test-bitcoin.ts";
import { createDependent } from "../src/generated-manifests.ts";

it.each([
  ["signer-key-shop-mojave-signer-0", true],
  ["signer-key-mojave-signer-0", false],
])("beside the PVC %s, a rollup is new and gets a vault: %s", async (name, isNew) => {
  const created = new Map();
  const kube = {
    list: async () => ({ items: [{ metadata: { name } }] }),
    get: async (_, wanted) => created.get(wanted),
    async create(_, { metadata, stringData = {} }) {
      const data = Object.fromEntries(Object.entries(stringData).map(([key, text]) => [key, btoa(text)]));
      created.set(metadata.name, { data });
    },
  };
  await createDependent(kube);
  expect(created.has("mojave-custody")).toBe(isNew);
});

it.each([
  ["http://shop-mojave-bitcoin:18443", true],
  ["http://bitcoin:18443", false],
])("a drill takes %s for the test Bitcoin of shop-mojave: %s", async (url, isOwn) => {
  const withSetting = (name, value) => ({ spec: { containers: [{ env: [{ name, value }] }] } });
  const bitcoin = {
    ...withSetting("BLOCKCHAIN_NETWORK", "regtest"),
    metadata: { name: "shop-mojave-bitcoin-0" },
    status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
  };
  const context = { installation: "shop-mojave", pods: async () => [bitcoin] };
  const found = await TestBitcoin.find(context, { sequencers: [{ pod: withSetting("BITCOIN_URL", url) }] });
  expect(found !== undefined).toBe(isOwn);
});
