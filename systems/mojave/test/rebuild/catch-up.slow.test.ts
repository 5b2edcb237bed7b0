/** A restored backup gets the blocks that Bitcoin has, or is refused. */
import { expect, it, onTestFinished, vi } from "vitest";
import { BitcoinError } from "../../src/bitcoin/errors.ts";
import { adoptNextKey, newestKey } from "../../src/leader/rotation.ts";
import { catchUp } from "../../src/rebuild/catch-up.ts";
import { recordNames } from "../../src/records/names.ts";
import { DEFAULT_POLICY, policyChange } from "../../src/records/policy.ts";
import { createBlockProducer } from "../../src/sequencer/block-producer.ts";
import { CommitmentReader } from "../../src/settlement/reader.ts";
import { recordedLedger } from "../../src/settlement/status.ts";
import { KEY, NETWORK, openRollup } from "../support/rollup.ts";
import { funded, settle } from "../support/settlement.ts";
import { testTerm } from "../support/term.ts";

const NEW_KEY = new Uint8Array(32).fill(21);

/** A rollup with a commitment to two blocks, and a backup of it from when that was `depth` blocks deep. */
async function begin(depth = 1) {
  const [lost, backup] = await Promise.all([openRollup(), openRollup()]);
  for (const rollup of [lost, backup]) onTestFinished(rollup[Symbol.asyncDispose]);
  const bitcoin = funded();
  const commit = async (confirmations = 1) => {
    lost.mine({ count: 2 });
    lost.prove();
    expect(await settle(lost, bitcoin)).toBeUndefined();
    bitcoin.mine(confirmations);
    await settle(lost, bitcoin);
  };
  const rotate = async () => {
    lost.records.write([[recordNames.nextKey, NEW_KEY]]);
    await adoptNextKey(testTerm(lost.chain, { key: KEY, records: lost.records }));
    await commit();
  };
  await commit(depth);
  backup.mine({ count: 2 });
  backup.records.replace(lost.records.list(""));
  const restore = (options = {}) =>
    catchUp({ bitcoin, network: NETWORK, timeoutMs: 0, log: () => {}, ...options }, backup.node, backup.records);
  return { lost, backup, bitcoin, commit, rotate, restore };
}

it.each([1, 150])(
  "a backup whose last commitment was %i blocks deep gets all later committed blocks",
  async (depth) => {
    const { lost, backup, commit, restore } = await begin(depth);
    expect(await restore()).toContain("Bitcoin has no later block");
    await commit();
    await commit();
    expect(await restore()).toContain("Blocks 3 to 6 were rebuilt");
    expect(backup.chain.headHash).toEqual(lost.chain.headHash);
  },
);

it("a restore holds no commitment that was final long before the backup, and still has every batch", async () => {
  const { lost, backup, bitcoin, commit, restore } = await begin();
  for (const depth of [1, 1, 150]) await commit(depth);
  for (let count = 0; count < 3; count++) backup.mine({ count: 2 });
  backup.records.replace(lost.records.list(""));
  await commit();
  const held = vi.spyOn(CommitmentReader.prototype, "commitments");
  onTestFinished(() => held.mockRestore());
  expect(await restore()).toContain("Blocks 9 to 10 were rebuilt");
  expect(Math.max(...held.mock.results.map(({ value }) => value.length))).toBe(2);
  expect(backup.chain.headHash).toEqual(lost.chain.headHash);
  expect([...backup.records.list("batch/")]).toEqual([...lost.records.list("batch/")]);
  expect(recordedLedger(backup.records)).toEqual(recordedLedger(lost.records));
  backup.mine({ count: 2 });
  backup.prove();
  expect(await settle(backup, bitcoin)).toBeUndefined();
});

it("a backup from before the rollup reached Bitcoin gets all committed blocks", async () => {
  const { bitcoin } = await begin();
  await using early = await openRollup();
  await catchUp({ bitcoin, network: NETWORK, timeoutMs: 0, log: () => {} }, early.node, early.records);
  expect(early.chain.head.number).toBe(2n);
});

it("a restore waits for a commitment in the mempool", async () => {
  const { bitcoin, commit, restore } = await begin();
  await commit(0);
  await expect(restore()).rejects.toThrow("to mine the last commitment");
  vi.spyOn(bitcoin, "isSpent").mockImplementationOnce(async () => {
    bitcoin.mine();
    return true;
  });
  expect(await restore({ timeoutMs: 60_000 })).toContain("Blocks 3 to 4 were rebuilt");
});

it.each([1, 5])("a backup with %i blocks of another branch is refused", async (count) => {
  const { backup, commit, restore } = await begin();
  await commit();
  backup.mine({ count, seconds: 7 });
  await expect(restore()).rejects.toThrow("another");
});

it("a backup is refused if Bitcoin has later commitments without data", async () => {
  const { lost, commit, restore } = await begin();
  lost.records.write([policyChange({ ...DEFAULT_POLICY, dataFrom: 0 })]);
  await commit();
  await expect(restore()).rejects.toThrow("up to block 4 without the blocks' data");
});

it("a backup is refused if the Bitcoin node is unset, down, behind or on another chain", async () => {
  const { bitcoin, restore } = await begin();
  await expect(restore({ bitcoin: undefined })).rejects.toThrow("BITCOIN_URL is not set");
  const tip = await bitcoin.tip();
  const asked = vi.spyOn(bitcoin, "tip").mockRejectedValue(new BitcoinError("away", "no answer"));
  await expect(restore()).rejects.toThrow("no answer");
  asked.mockResolvedValue({ ...tip, height: tip.height - 1 });
  await expect(restore()).rejects.toThrow("the backup has seen");
  asked.mockResolvedValue({ ...tip, chain: "main" });
  await expect(restore()).rejects.toThrow("this rollup is on regtest");
});

it("a backup is refused while the Bitcoin node lags, or lacks a commitment that a sequencer has seen", async () => {
  const { commit, restore } = await begin();
  await expect(restore({ findLag: async () => "it has no peers" })).rejects.toThrow("to catch up (it has no peers)");
  await expect(restore({ committedBatch: 2 })).rejects.toThrow("lacks the commitment to batch 2");
  await commit();
  expect(await restore({ committedBatch: 2 })).toContain("Blocks 3 to 4 were rebuilt");
});

it("a slow catch-up reports its progress", async () => {
  const { commit, restore } = await begin();
  await commit();
  let now = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => (now += 5000));
  const log = vi.fn();
  await restore({ log }).finally(() => clock.mockRestore());
  expect(log.mock.calls.join()).toMatch(/reading Bitcoin's block \d+ of \d+.*rebuilt block 3 of 4/);
});

it("a backup is restored as it is if the chain for tests has begun anew", async () => {
  const { restore } = await begin();
  expect(await restore({ bitcoin: funded() })).toContain("has begun anew");
});

it("a backup from before a rotation is restored only with the new key", async () => {
  const { backup, rotate, restore } = await begin();
  await rotate();
  for (const key of [undefined, KEY]) await expect(restore({ key })).rejects.toThrow("The key was rotated");
  await restore({ key: NEW_KEY });
  expect(newestKey(backup.records)).toEqual(NEW_KEY);
});

it("the old key seals no block once the leader has seen its rotation on Bitcoin", async () => {
  const { backup, bitcoin, rotate } = await begin();
  await rotate();
  /** Runs the producer until a block has been due three times. */
  const sealedBlocks = async () => {
    const term = testTerm(backup.chain, { key: KEY, records: backup.records });
    const addBlock = vi.fn();
    let rounds = 0;
    const idleMs = () => {
      if (++rounds === 3) term.end();
      return 0;
    };
    await createBlockProducer({ sequencer: { ...backup, addBlock }, blockMs: 1, idleTracker: { idleMs } }).run(term);
    return addBlock.mock.calls.length;
  };
  expect(await sealedBlocks()).toBe(3);
  await settle(backup, bitcoin);
  expect(await sealedBlocks()).toBe(0);
});
