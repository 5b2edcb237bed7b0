/** Sequencers on an old disk, a copy of one, or a disk that has moved. */
import { describe, expect, it, onTestFinished } from "vitest";
import { createForcedTask } from "../../src/forced/task.ts";
import { epochData } from "../../src/leader/epoch.ts";
import { BitcoinGate } from "../../src/leader/gate.ts";
import { catchUp } from "../../src/rebuild/catch-up.ts";
import { recordNames } from "../../src/records/names.ts";
import { whyStopped } from "../../src/records/stop.ts";
import { openOnceFollowing } from "../../src/sequencer/inherit-gate.ts";
import { changesOfRestore, decideStop, orderReplacement } from "../../src/settlement/authority.ts";
import { memoryRecords } from "../support/records.ts";
import { NETWORK, openRollup } from "../support/rollup.ts";
import { funded, settle } from "../support/settlement.ts";

/** `old` is a snapshot of `original` from before its second commitment. */
async function begin(confirmations = 1) {
  const [original, old] = await Promise.all([openRollup(), openRollup()]);
  for (const rollup of [original, old]) onTestFinished(rollup[Symbol.asyncDispose]);
  const bitcoin = funded();
  const commit = async (blocks = 1) => {
    original.mine({ count: 2 });
    original.prove();
    await settle(original, bitcoin);
    bitcoin.mine(blocks);
    expect(await settle(original, bitcoin)).toBeUndefined();
  };
  await commit();
  old.mine({ count: 2 });
  old.records.replace(original.records.list(""));
  await commit(confirmations);
  return { old, bitcoin, commit };
}

it("an old disk stops, and goes on after a restore of its own records has added Bitcoin's blocks", async () => {
  const { old, bitcoin } = await begin();
  for (const _ of ["first leader", "next one"])
    expect(await settle(old, bitcoin)).toContain("Bitcoin has a commitment to block 4, and this disk ends at 2");
  expect(whyStopped(old.records)).toContain("restore --replace --catch-up true");
  await catchUp({ bitcoin, network: NETWORK, timeoutMs: 0, log: () => {} }, old.node, old.records);
  expect([await settle(old, bitcoin), whyStopped(old.records)]).toEqual([undefined, undefined]);
});

it("a copy does not outbid a commitment in the mempool, and goes on if that is dropped", async () => {
  const { old, bitcoin } = await begin(0);
  const { waiting } = bitcoin;
  old.mine({ seconds: 7 });
  old.prove();
  expect(await settle(old, bitcoin)).toContain("Bitcoin's mempool has");
  expect(bitcoin.waiting).toEqual(waiting);
  bitcoin.forget();
  expect(await settle(old, bitcoin)).toBeUndefined();
});

it("a reorg that removes the foreign commitment ends the stop", async () => {
  const { old, bitcoin } = await begin();
  expect(await settle(old, bitcoin)).toBeDefined();
  bitcoin.reorganise(1, [], 0);
  bitcoin.forget();
  expect([await settle(old, bitcoin), whyStopped(old.records)]).toEqual([undefined, undefined]);
});

it("an order covers the commitments of its time, and no later one", async () => {
  const { old, bitcoin, commit } = await begin();
  old.records.write(changesOfRestore(true, Date.now()));
  expect(await settle(old, bitcoin)).toBeUndefined();
  await commit();
  expect(await settle(old, bitcoin)).toContain("commitment to block 6");
});

it("an order that no leader has used within a day is void", async () => {
  const { old, bitcoin } = await begin();
  old.records.write([orderReplacement(Date.now() - 25 * 3_600_000)]);
  expect(await settle(old, bitcoin)).toContain("commitment to block 4");
});

it("a disk from another namespace stops until it is restored there", () => {
  const records = memoryRecords();
  records.write([[recordNames.location, Buffer.from("prod/leader")]]);
  const facts = { records, height: 1n, foreign: [], lacksRotation: false };
  const stopIn = (namespace: string) =>
    decideStop({ ...facts, site: { namespace, lease: "leader", pod: "a-0", installation: undefined } });
  expect(stopIn("prod")).toBeUndefined();
  expect(stopIn("test")).toContain("kubectl exec -n test a-0 -- mojave-sequencer confirm-move");
  records.write(changesOfRestore(false, 0));
  expect(stopIn("test")).toBeUndefined();
});

describe("the gate", () => {
  const reached = () => {
    const records = memoryRecords();
    records.write([[recordNames.bitcoinChain, Buffer.from("regtest")]]);
    return records;
  };

  it("stays closed while Bitcoin is away, and once open does not close when it goes away again", () => {
    const gate = new BitcoinGate(reached(), true);
    gate.cannotRead("commitments", "No node answers.");
    expect(gate.whyHeld()).toMatch(/until it has read Bitcoin to its tip. No node answers/);
    expect(gate.refusal()).not.toContain("No node");
    gate.hasRead("commitments");
    expect(gate.whyHeld()).toBeDefined();
    gate.hasRead("takeovers");
    gate.cannotRead("commitments", "No node answers.");
    expect(gate.whyHeld()).toBeUndefined();
  });

  it("lets a stopped copy run without a Bitcoin node, but not deposed sequencers", () => {
    const records = reached();
    records.write([[recordNames.stopped, Buffer.from("a copy")]]);
    const reasons = () => [true, false].map((hasBitcoin) => new BitcoinGate(records, hasBitcoin).whyHeld());
    expect(reasons()).toEqual(["a copy", undefined]);
    records.write([[recordNames.replaced, Buffer.from("deposed")]]);
    expect(reasons()).toEqual(["deposed", "deposed"]);
  });

  it("learns nothing of takeovers from a Bitcoin node that is behind", async () => {
    const records = reached();
    const gate = new BitcoinGate(records, true);
    gate.hasRead("commitments");
    const lags = ["it has no peers", undefined];
    const stop = new AbortController();
    const term = { records, record: async () => {}, chain: { reader: { chainId: 1n } }, signal: stop.signal };
    const wasOpen: boolean[] = [];
    await createForcedTask({ until: () => ({}) } as never, 1, gate, async () => lags.shift()).run(term as never, () => {
      if (wasOpen.push(gate.isOpen) === 2) stop.abort();
    });
    expect(wasOpen).toEqual([false, true]);
  });

  it("opens after a forced restore if Bitcoin is away", () => {
    const records = reached();
    records.write(changesOfRestore(true, Date.now()));
    const gate = new BitcoinGate(records, true);
    expect(gate.whyHeld()).toBeDefined();
    gate.cannotRead("commitments", "No node answers.");
    expect(gate.whyHeld()).toBeUndefined();
  });

  it("is open without a Bitcoin node, and for a rollup that has never reached the one that it names", () => {
    expect(new BitcoinGate(reached(), false).whyHeld()).toBeUndefined();
    let now = 0;
    const [refused, silent] = [1, 2].map(() => new BitcoinGate(memoryRecords(), true, () => now));
    refused.cannotRead("commitments", "No node answers.");
    expect([refused.whyHeld(), silent.whyHeld()]).toEqual([undefined, expect.any(String)]);
    now = 6_000;
    expect(silent.whyHeld()).toBeUndefined();
  });

  it.each([
    ["follows a leader that has made a block", {}, true],
    ["has not heard from that leader", { staleMs: Number.POSITIVE_INFINITY }, false],
    ["follows a leader that has made none", { epoch: 4 }, false],
    ["is not in sync", { inSync: ["a"] }, false],
  ])("of a standby that %s", (_, given, isOpen) => {
    const gate = new BitcoinGate(reached(), true);
    const status = () => ({ id: "b", role: "replica", epoch: 3, inSync: ["a", "b"], staleMs: 0, ...given });
    const subscribe = (listener) => listener();
    openOnceFollowing(
      gate,
      { status, subscribe } as never,
      { head: { number: 9n, extraData: epochData(3) }, subscribe } as never,
    );
    expect(gate.isOpen).toBe(isOpen);
  });
});
