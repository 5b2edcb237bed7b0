import { mkdtemp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { isDiverged } from "@coracle/backup";
import { checkedJson } from "@coracle/base/integrity";
import { loadConfig } from "@coracle/pod";
import { expect, it } from "vitest";
import { readBackup, walletsText } from "../../src/backup/folder.ts";
import { CHAIN_ANNOTATION, CONTAINER } from "../../src/backup/members.ts";
import { checkLoneBlock } from "../../src/backup/new-blocks.ts";
import { restore } from "../../src/backup/restore.ts";
import { checkBackup } from "../../src/backup/system.ts";
import { completeChain, readChain, servedChain, streamChain } from "../../src/copies/chain-stream.ts";
import { importWallets } from "../../src/copies/import-wallets.ts";
import { replaceChain } from "../../src/copies/load-chain.ts";
import { SETTINGS } from "../../src/node/settings.ts";
import { openWholeNode } from "../support/whole-node.ts";

/** A node that has mined to its own wallet, and was then stopped. */
async function stoppedNode(blocks, env = {}) {
  const { call, tryBatch, dir, stop, wallets } = await openWholeNode([], { env });
  await call("generatetoaddress", blocks, await (await wallets.defaultWallet()).newAddress());
  const copy = await buffer(streamChain({ call, tryBatch }));
  await stop();
  const paths = { TREE_DIR: join(dir, "data"), WALLET_FILE: join(dir, "wallets/wallets.dat") };
  const settings = loadConfig(SETTINGS, { argv: ["--network", "regtest"], env: { ...env, ...paths } });
  return {
    copy,
    dir,
    settings,
    wallets: await readFile(paths.WALLET_FILE, "utf8"),
    restore: async (bytes, options = {}) =>
      replaceChain(settings, await readChain(Readable.from([bytes])), () => undefined, options),
    start: () => openWholeNode([], { dir, env }),
  };
}

it("a copy that is cut short or altered anywhere is refused, and the chain stays", async () => {
  const { copy } = await stoppedNode(2);
  const node = await stoppedNode(5);
  await expect(node.restore(copy.subarray(0, -1))).rejects.toThrow("cut short");
  for (let at = 0; at < copy.length; at += 23) {
    const altered = Buffer.from(copy);
    altered[at] ^= 1;
    await expect(node.restore(altered), `byte ${at}`).rejects.toThrow(/is refused|can't be stored/);
  }
  expect((await node.start()).chain.tip.height).toBe(5);
});

it("a scheduled backup tells a longer chain from emptied disks from its own, and names its wallets", async () => {
  const check = async ({ dir, copy, wallets }, previous = undefined) => {
    const folder = await mkdtemp(join(dir, "backup-"));
    await writeFile(join(folder, "chain"), copy);
    await writeFile(join(folder, "miner-0.wallets.dat"), wallets);
    await writeFile(join(folder, "contents.json"), checkedJson({ format: 1, files: [], skipped: [] }));
    return checkBackup(folder, () => undefined, previous);
  };
  const [real, emptied] = [await stoppedNode(8), await stoppedNode(9)];
  const facts = await check(real);
  expect(facts).toMatchObject({ anchor: { height: 2 }, holds: [expect.stringMatching(/^[0-9a-f]{16}$/)] });
  expect(await check(real, facts)).toEqual(facts);
  await expect(check(emptied, facts)).rejects.toSatisfy(isDiverged);
  expect((await check(emptied)).holds).not.toEqual(facts.holds);
});

it("a copy without the old blocks is checked alone, tells another chain, and is completed by those blocks", async () => {
  const { call, tryBatch, dir, wallets } = await openWholeNode([]);
  await call("generatetoaddress", 12, await (await wallets.defaultWallet()).newAddress());
  const partial = await buffer(streamChain({ call, tryBatch }, 5));
  const older = await Readable.from((await servedChain({ call, tryBatch })).blocks(1, 5)).toArray();
  const whole = await buffer(completeChain(Readable.from([partial]), 5, Readable.from([older])));
  expect(whole).toEqual(await buffer(streamChain({ call, tryBatch })));

  const folder = await mkdtemp(join(dir, "backup-"));
  await writeFile(join(folder, "chain"), partial);
  await writeFile(join(folder, "contents.json"), checkedJson({ format: 1, files: [], skipped: [] }));
  const check = (bytes, hash) => {
    const part = { after: 5, hashes: { 2: checkLoneBlock(older[1]).hash }, open: () => Readable.from([bytes]) };
    return checkBackup(folder, () => undefined, { anchor: { height: 2, hash } }, part);
  };
  const second = await call("getblockhash", 2);
  expect(await check(partial, second)).toMatchObject({ height: 12, gap: { hash: checkLoneBlock(older[4]).hash } });
  await expect(check(partial, "another")).rejects.toSatisfy(isDiverged);
  for (let at = partial.indexOf("\n") + 1; at < partial.length; at += 23) {
    const altered = Buffer.from(partial);
    altered[at] ^= 1;
    await expect(check(altered, second), `byte ${at}`).rejects.toThrow();
  }
});

it("a node that prunes and has filters takes a shorter chain, and finds the restored wallet's coins", async () => {
  const saved = await stoppedNode(3);
  const node = await stoppedNode(5, { PRUNE: "550", BLOCKFILTERINDEX: "true" });
  await importWallets(node.settings, { wallets: saved.wallets });
  await node.restore(saved.copy);
  const { call } = await node.start();
  expect(await call("getbalances")).toMatchObject({ mine: { immature: 150 }, lastprocessedblock: { height: 3 } });
  await expect(importWallets(node.settings, { wallets: saved.wallets })).rejects.toThrow("Another process");
});

it("a node still starts after it got a default wallet with another passphrase", async () => {
  const { wallets } = await stoppedNode(1, { WALLET_PASSPHRASE: "old" });
  const node = await stoppedNode(1, { WALLET_PASSPHRASE: "new" });
  await importWallets(node.settings, { wallets });
  await (await (await node.start()).wallets.load("default-restored-1")).unlock("old", 1);
});

it("a damaged wallet file is kept beside the restored one, and the answers to repeated requests come back", async () => {
  const { wallets, settings, dir, start } = await stoppedNode(1);
  await writeFile(settings.walletFile, wallets.slice(0, -5));
  await importWallets(settings, { wallets, answers: JSON.stringify({ format: 1, answers: [{ key: "order-7" }] }) });
  expect(await readdir(join(dir, "wallets"))).toContainEqual(expect.stringContaining("wallets.dat.damaged-"));
  expect(await readFile(join(dir, "wallets/idempotency-keys.json"), "utf8")).toContain("order-7");
  expect(await (await start()).call("getbalances")).toMatchObject({ mine: { immature: 50 } });
});

it("a chain that was kept outlasts later restores, and can be put back", async () => {
  const { copy } = await stoppedNode(2);
  const node = await stoppedNode(5);
  const [kept] = await node.restore(copy, { keepsOld: true });
  await (await node.start()).stop();
  expect(await node.restore(copy)).toEqual([kept]);
  await (await node.start()).stop();
  const chain = kept.replace(/\.kept-\d+$/, "");
  await rm(chain, { recursive: true });
  await rename(kept, chain);
  expect((await node.start()).chain.tip.height).toBe(5);
});

it("damaged answers are reported, hold back no wallet, and replace no intact ones", async () => {
  const { wallets, settings, dir } = await stoppedNode(1);
  await writeFile(join(dir, "miner-0.wallets.dat"), wallets);
  await writeFile(join(dir, "miner-0.idempotency-keys.json"), "{");
  expect(walletsText(await readBackup(dir))).toBe("1 wallet, and a DAMAGED idempotency-keys.json of miner-0");
  const file = join(dir, "wallets/idempotency-keys.json");
  await importWallets(settings, { wallets, answers: "{" });
  expect(await readFile(file, "utf8")).toBe("{");
  await writeFile(file, JSON.stringify({ format: 1, answers: [{ key: "order-7" }] }));
  await importWallets(settings, { wallets, answers: "{" });
  expect(await readFile(file, "utf8")).toContain("order-7");
});

it("wallets alone are not restored while a restore of the chain is unfinished", async () => {
  const { wallets, dir } = await stoppedNode(1);
  await writeFile(join(dir, "miner-0.wallets.dat"), wallets);
  const set = {
    metadata: {
      name: "miner",
      annotations: { "coracle.dev/replicas-before-restore": "1", [CHAIN_ANNOTATION]: "true" },
    },
    spec: { replicas: 0, template: { spec: { containers: [{ name: CONTAINER }] } } },
  };
  const kube = { list: async ({ plural }) => ({ items: plural === "statefulsets" ? [set] : [] }) };
  await expect(restore({ kube }, { folder: dir, only: "miner-0" })).rejects.toThrow("was interrupted");
});
