import { readdir } from "node:fs/promises";
import { resources } from "@coracle/kube";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { saveKeys } from "../../src/backup/save.ts";

const folder = tempDir(beforeEach, afterEach);

it("saves the other wallets and the passphrase before it reports an unreadable volume", async () => {
  const named = (name, fields = {}) => ({ metadata: { name }, ...fields });
  const containers = [{ name: "blockchain-node", state: { running: {} } }];
  const spec = { replicas: 2, template: { spec: { containers } }, volumeClaimTemplates: [named("miner-wallets")] };
  const pods = ["miner-0", "miner-1"];
  const objects = new Map<unknown, unknown>([
    [resources.statefulSets, [named("miner", { spec })]],
    [resources.pods, pods.map((pod) => named(pod, { status: { containerStatuses: containers } }))],
    [resources.persistentVolumeClaims, pods.map((pod) => named(`miner-wallets-${pod}`))],
  ]);
  const context = {
    kube: { list: async (resource) => ({ items: objects.get(resource) }), get: async () => ({}) },
    log: () => {},
    async pipe({ name }, _command, { output }) {
      output.write(JSON.stringify({ files: name === "miner-0" ? {} : { "wallets.dat": "" }, hadWallets: true }));
      return { code: 0, stderr: "" };
    },
  };
  await expect(saveKeys(context, { folder })).rejects.toThrow("The wallet file of miner-0 is missing");
  expect(await readdir(folder)).toEqual(["miner-1.wallets.dat", "secret.json"]);
});
