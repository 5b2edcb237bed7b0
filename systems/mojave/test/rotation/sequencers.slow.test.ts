/** The key is rotated under real sequencers, nodes and a real Bitcoin node. Then all disks are lost. */
import { execFile } from "node:child_process";
import { Readable } from "node:stream";
import { promisify } from "node:util";
import { addressOfKey, EMPTY, encodeBlock, toChecksumAddress, toHex } from "@coracle/evm";
import { silentLogger as logger } from "@coracle/pod";
import { ownProgram } from "@coracle/testing";
import { afterAll, expect, it } from "vitest";
import { restoreBackup, writeBackup } from "../../src/backup/copy.ts";
import { custodyText, publicKeyOf } from "../../src/custody/setting.ts";
import { batchLimits, createBatchProducer } from "../../src/leader/batches.ts";
import { newestKey } from "../../src/leader/rotation.ts";
import { sealBlock } from "../../src/leader/seal.ts";
import { readNetwork } from "../../src/network/network.ts";
import { SealedChain } from "../../src/node/blocks.ts";
import { BitcoinFollower } from "../../src/node/from-bitcoin.ts";
import type { NodeOptions } from "../../src/node/open.ts";
import { rotateKey } from "../../src/operator/rotate.ts";
import { serveOperator } from "../../src/operator/serve.ts";
import { rebuildBackup } from "../../src/rebuild/backup.ts";
import { recordNames } from "../../src/records/names.ts";
import { propose } from "../../src/sequencer/propose.ts";
import { committerWallet, createCommitter } from "../../src/settlement/committer.ts";
import { decodeLedger } from "../../src/settlement/ledger.ts";
import { recordedFinality, settlementStatus } from "../../src/settlement/status.ts";
import { verifyCommitments } from "../../src/settlement/verify.ts";
import { startBitcoin } from "../support/bitcoin-node.ts";
import { startFeed, startNode } from "../support/nodes.ts";
import { KEY, SEQUENCER, WALLET } from "../support/rollup.ts";
import { type TestSequencer, TestSequencers } from "../support/sequencers.ts";
import { fakeProofs } from "../support/settlement.ts";

const SOON = { timeout: 60_000, interval: 50 };
/** Faster blocks would saturate the one thread that all share, and make the rollup idle before the test has ended. */
const BLOCK_MS = 1_000;
const NEW_KEY = new Uint8Array(32).fill(21);
const ACCOUNT = addressOfKey(NEW_KEY);
const network = await readNetwork("chain:4242");
const node = await startBitcoin();
const { bitcoin } = node;
afterAll(() => node.stop());

const tasks = () => [
  createBatchProducer({ batchMs: 1_000, limits: batchLimits(2_000, BLOCK_MS) }),
  fakeProofs,
  createCommitter({ bitcoin, confirmations: 1, pollMs: 100 }),
];

/** Mines no empty blocks: on a busy machine, they would come faster than the committer and the nodes can read them. */
async function finalizedAbove({ records }: TestSequencer, height: bigint) {
  const finalized = async () => {
    if ((await node.ask("getrawmempool")).length > 0) await node.mine();
    return recordedFinality(records).finalized;
  };
  await expect.poll(finalized, { ...SOON, interval: 200 }).toBeGreaterThan(height);
}

/** Runs the operator's command. */
async function rotate(sequencer: TestSequencer, dir: string) {
  const server = await serveOperator(dir, { sequencer, status: undefined, bitcoin });
  const words = [ownProgram("systems/mojave/bin/mojave-sequencer.js"), "rotate-key", "--json", "--datadir", dir];
  const running = promisify(execFile)(process.execPath, words);
  running.child.stdin.end(`${toHex(NEW_KEY)}\n`);
  return JSON.parse((await running.finally(server.stop)).stdout);
}

it("a rollup goes on with its new key, after a failover and after a rebuild", { timeout: 240_000 }, async () => {
  await node.createWallet();
  await node.ask("sendtoaddress", WALLET.address, 1);
  await using later = await TestSequencers.create({ network, tasks, blockMs: BLOCK_MS });
  const restore = (id: string, backup) => restoreBackup({ dir: later.dirOf(id), id, network }, backup);
  {
    await using group = await TestSequencers.create({ key: KEY, network, tasks, blockMs: BLOCK_MS });
    const ends: (() => unknown)[] = [];
    const atEnd = (end) => ends.push(end);
    const follow = (name: string, options: Partial<NodeOptions>) =>
      startNode({ dir: group.dirOf(name), network, bootnodes: [], sealer: SEQUENCER, ...options }, atEnd);
    await using _ = {
      async [Symbol.asyncDispose]() {
        for (const end of ends.reverse()) await end();
      },
    };
    await group.start("a");
    await group.start("b");
    const leader = await group.settled();
    const standby = group.members.find(({ id }) => id !== leader.id);
    const bootnodes = [await startFeed(standby.feed, atEnd)];
    const early = await follow("early", { bootnodes });

    await expect.poll(() => leader.node.chain.head.number, SOON).toBeGreaterThan(0n);
    await expect(rotateKey(leader, toHex(NEW_KEY))).rejects.toThrow("once a commitment is settled");
    await finalizedAbove(leader, 0n);
    await expect(rotateKey(leader, toHex(NEW_KEY))).rejects.toThrow("would still hold the deposits");
    const signers = [31, 32, 33].map((byte) => publicKeyOf(new Uint8Array(32).fill(byte)));
    const changes = [[recordNames.custody, Buffer.from(custodyText(0, 2, signers))] as const];
    await propose(leader.log, { kind: "records", changes });
    await expect(rotateKey(leader, toHex(KEY))).rejects.toThrow("has had that key");
    const rotation = await rotate(leader, group.dirOf(leader.id));
    expect(rotation).toMatchObject({ account: toChecksumAddress(ACCOUNT), rollup: toChecksumAddress(SEQUENCER) });
    const first = BigInt(rotation.firstHeight);

    await group.settled();
    await group.kill(leader.id);
    await finalizedAbove(standby, first);
    expect(rotation).toEqual({ ...(await rotateKey(standby, toHex(NEW_KEY))), sweptWei: "0", warnings: [] });
    const { reader } = standby.node.chain;
    const blockAt = (height: bigint) => reader.block(reader.hashAt(height));
    expect([first - 1n, first].map((height) => toHex(blockAt(height).header.coinbase))).toEqual(
      [SEQUENCER, ACCOUNT].map((account) => toHex(account)),
    );
    const { minedTransactions } = decodeLedger(standby.records.get(recordNames.settlement));
    // The last block may have the next commit without its reveal.
    const reveal = minedTransactions.findLast(({ leaf }) => !leaf);
    expect(toHex(reveal.script)).toBe(toHex(committerWallet(NEW_KEY, "regtest").script));
    expect(settlementStatus(standby.records).balanceBtc).toBeGreaterThan(0.99);

    const copied = await follow("copied", { bootnodes, manyBlocks: 1 });
    const fromBitcoin = (node, records) =>
      new BitcoinFollower({ bitcoin, confirmations: 1, pollMs: 50, sealer: SEQUENCER, logger, node, records });
    const derived = await follow("derived", { fromBitcoin });
    for (const [name, follower] of Object.entries({ early, copied, derived })) {
      const found = () => toHex(follower.node.chain.reader.hashAt(first) ?? EMPTY);
      await expect.poll(found, { ...SOON, message: name }).toBe(toHex(reader.hashAt(first)));
    }
    for (const { feed } of [early, copied]) {
      await expect.poll(() => feed.records.get(recordNames.seal(1n)), SOON).toBeDefined();
      const blocks = new SealedChain({ chain: feed.chain, records: feed.records });
      const byOldKey = (height: bigint) => () =>
        blocks.add(height, { block: encodeBlock(blockAt(height)), seal: sealBlock(reader.hashAt(height), 4242n, KEY) });
      expect(byOldKey(first - 1n)).not.toThrow();
      expect(byOldKey(first)).toThrow(`the sequencers are ${toHex(ACCOUNT)}`);
    }

    // A node that has pruned the first blocks knows only the new account.
    const block = async (height: bigint) => {
      const { parentHash, stateRoot, coinbase: miner } = blockAt(height).header;
      const fields = Object.entries({ hash: reader.hashAt(height), parentHash, stateRoot, miner });
      return Object.fromEntries(fields.map(([name, value]) => [name, toHex(value)]));
    };
    const pruned = { chainId: async () => 4242n, firstHeight: async () => first, finalized: async () => first, block };
    const { difference, sequencer } = await verifyCommitments({ bitcoin, node: pruned });
    expect([difference, toHex(sequencer)]).toEqual([undefined, toHex(SEQUENCER)]);

    await restore("saved", Readable.from(writeBackup(standby)));
  }
  await node.mine(2);

  const rebuilt = (key: Uint8Array) => rebuildBackup({ dir: later.dirOf(toHex(key)), network, bitcoin, key });
  await expect(rebuilt(KEY).next()).rejects.toThrow(`that of ${toChecksumAddress(ACCOUNT)}`);
  const height = BigInt(await restore("a", rebuilt(NEW_KEY)));
  const leader = await later.start("a");
  await finalizedAbove(leader, height);
  expect(toHex(leader.node.chain.head.coinbase)).toBe(toHex(ACCOUNT));
  await leader.stop();
  expect(toHex(newestKey((await later.start("saved")).records))).toBe(toHex(NEW_KEY));
});
