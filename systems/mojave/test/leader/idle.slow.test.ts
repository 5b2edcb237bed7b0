import { fromInteger } from "@coracle/evm";
import { describe, expect, it } from "vitest";
import { IDLE_AFTER_BLOCKS, IdleTracker } from "../../src/leader/idle.ts";
import { createPolicyTask } from "../../src/leader/policy.ts";
import { origins } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { DEFAULT_POLICY, FIRST_VERSION_POLICY, policyIn } from "../../src/records/policy.ts";
import { createBlockProducer } from "../../src/sequencer/block-producer.ts";
import { KEY, openRollup } from "../support/rollup.ts";
import { testTerm } from "../support/term.ts";

describe("an idle rollup", () => {
  it("is detected once its leader has made 300 empty blocks in a row", async () => {
    await using rollup = await openRollup();
    const { chain, records } = rollup;
    const idleTracker = new IdleTracker(chain, records);
    rollup.mine({ count: IDLE_AFTER_BLOCKS - 1 });
    expect(idleTracker.idleMs(1)).toBe(0);
    rollup.mine();
    expect([idleTracker.idleMs(1), new IdleTracker(chain, records).idleMs(1)]).toEqual([15_000, 15_000]);
    expect(idleTracker.idleMs(2)).toBe(0);
    // A rollup of the first version goes on as before.
    records.write([[recordNames.policy, undefined]]);
    expect([idleTracker.isIdle(1), idleTracker.idleMs(1)]).toEqual([true, 0]);
    rollup.send();
    rollup.mine({ count: 2 });
    expect(idleTracker.isIdle(1)).toBe(false);
  });

  it("produces a block at once for a transaction, a deposit's credit or an operator, and otherwise none", async () => {
    await using rollup = await openRollup();
    const { chain, node, records } = rollup;
    const own = testTerm(chain, { key: KEY, records });
    let onWait = () => {};
    const nextChange = (ms: number) => {
      if (ms > 1000) queueMicrotask(onWait);
      return own.nextChange(ms);
    };
    const term = { ...own, nextChange };
    const waits = () => new Promise<void>((resolve) => (onWait = resolve));
    const sequencer = { node, addBlock: async () => rollup.mine() };
    const begun = waits();
    const running = createBlockProducer({ sequencer, blockMs: 1, idleTracker: { idleMs: () => 3_600_000 } }).run(term);
    await begun;
    for (const [height, need] of [
      () => {},
      () => rollup.send(),
      () => rollup.mint(origins.testCoins, ""),
      () => records.write([[recordNames.batchWanted, fromInteger(3n)]]),
    ].entries()) {
      need();
      await Promise.all([waits(), term.record([])]);
      expect(Number(chain.head.number)).toBe(height);
    }
    term.end();
    await running;
  });
});

it("the leader's idle and data-posting settings apply only once no older-version sequencer can take over", async () => {
  await using rollup = await openRollup(false);
  const term = testTerm(rollup.chain);
  const run = (wanted, isMixed = false, state: "streaming" | "connecting" = "streaming") => {
    const next = term.next();
    const standbys = () => [{ id: "b", state }];
    return createPolicyTask({ wanted, hasOlderStandby: () => isMixed, standbys }).run(next, next.end);
  };
  await run({ dataFrom: undefined }, true);
  await expect(run(DEFAULT_POLICY, true)).rejects.toThrow("once all sequencers are upgraded");
  await expect(run(DEFAULT_POLICY, false, "connecting")).rejects.toThrow("once b is back");
  expect(policyIn(term.records)).toEqual(FIRST_VERSION_POLICY);
  await run({ dataFrom: 500 });
  await run({ dataFrom: undefined, idleBlockMs: 5_000 }, false, "connecting");
  expect(policyIn(term.records)).toEqual({ dataFrom: 500, idleBlockMs: 5_000, idleCommitMs: 0, checksFrom: 0 });
});
