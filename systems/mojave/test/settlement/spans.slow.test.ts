import { randomBytes } from "node:crypto";
import { fromInteger } from "@coracle/evm";
import { describe, expect, it } from "vitest";
import { IDLE_AFTER_BLOCKS } from "../../src/leader/idle.ts";
import { derive } from "../../src/rebuild/derive.ts";
import { origins } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { DEFAULT_POLICY, policyChange } from "../../src/records/policy.ts";
import { spanOf } from "../../src/settlement/commitment.ts";
import { readCommitments } from "../../src/settlement/reader.ts";
import type { FakeBitcoin } from "../support/bitcoin.ts";
import { openRollup, ROLLUP, type TestRollup } from "../support/rollup.ts";
import { funded, settle } from "../support/settlement.ts";

/** Makes a batch, and gives the committer a block of Bitcoin. */
async function commit(rollup: TestRollup, bitcoin: FakeBitcoin, blocks = {}): Promise<void> {
  rollup.mine(blocks);
  rollup.prove();
  expect(await settle(rollup, bitcoin)).toBeUndefined();
  bitcoin.mine();
}

const spansOn = async (bitcoin: FakeBitcoin) =>
  (await readCommitments(bitcoin, ROLLUP)).map(
    (each) => `${spanOf(each).after + 1n}-${each.batch.number}${each.parts.length > 0 ? " with data" : ""}`,
  );

const deriveAll = async ({ node }: TestRollup, bitcoin: FakeBitcoin) =>
  derive({ bitcoin, node }, await readCommitments(bitcoin, ROLLUP));

describe("commitments", () => {
  it("are made hourly while the rollup is idle, and at once for a transaction or an operator", async () => {
    await using rollup = await openRollup();
    const bitcoin = funded();
    await commit(rollup, bitcoin, { count: IDLE_AFTER_BLOCKS });
    for (let batch = 2; batch <= 8; batch++) await commit(rollup, bitcoin, { seconds: 1_200 });
    expect(await spansOn(bitcoin)).toEqual(["1-1 with data", "2-4 with data", "5-7 with data"]);
    rollup.records.write([[recordNames.batchWanted, fromInteger(rollup.chain.head.number + 1n)]]);
    await commit(rollup, bitcoin);
    await commit(rollup, bitcoin);
    rollup.send();
    await commit(rollup, bitcoin);
    expect((await spansOn(bitcoin)).slice(3)).toEqual(["8-9 with data", "10-11 with data"]);
  });

  it("keep the single-batch format until batch ranges, and then block data, are enabled", async () => {
    await using rollup = await openRollup();
    const bitcoin = funded();
    rollup.records.write([[recordNames.policy, undefined]]);
    await commit(rollup, bitcoin);
    expect((await readCommitments(bitcoin, ROLLUP))[0]?.span).toBeUndefined();
    rollup.records.write([policyChange({ ...DEFAULT_POLICY, dataFrom: 4 })]);
    for (let batch = 2; batch <= 4; batch++) {
      rollup.mine();
      rollup.prove();
    }
    for (let batch = 5; batch <= 6; batch++) await commit(rollup, bitcoin);
    expect(await spansOn(bitcoin)).toEqual(["1-1", "2-3", "4-6 with data"]);

    await using follower = await openRollup(false);
    await expect(deriveAll(follower, bitcoin)).rejects.toThrow("lacks the data of blocks 1 to 1");
    // This one has the blocks from before, and the first of the span.
    follower.mine({ count: 4 });
    await deriveAll(follower, bitcoin);
    expect(follower.chain.headHash).toEqual(rollup.chain.headHash);
  });

  it("are not made by sequencers that have lost their disks, so that the rollup's history on Bitcoin is not replaced", async () => {
    const bitcoin = funded();
    await using lost = await openRollup();
    await commit(lost, bitcoin);
    await using rollup = await openRollup();
    rollup.mine({ seconds: 9 });
    rollup.prove();
    for (const _ of ["first leader", "next one"]) expect(await settle(rollup, bitcoin)).toContain("rebuild --help");
    expect(bitcoin.waiting).toEqual([]);
    await expect(deriveAll(rollup, bitcoin)).rejects.toThrow(/^Block 1 is 0x\w+ on Bitcoin, but/);
  });

  it("are rejected if their data executes to other blocks", async () => {
    await using rollup = await openRollup();
    const bitcoin = funded();
    rollup.send(randomBytes(100));
    rollup.mint(origins.bitcoin, "ab".repeat(32));
    rollup.mine();
    rollup.node.mine({ coinbase: new Uint8Array(20), timestamp: 2n });
    rollup.prove();
    await settle(rollup, bitcoin);
    bitcoin.mine();
    await using follower = await openRollup(false);
    await expect(deriveAll(follower, bitcoin)).rejects.toThrow("does not lead to the hash that it names for block 2");
    expect(follower.chain.head.number).toBe(1n);
  });
});
