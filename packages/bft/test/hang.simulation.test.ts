/** The application of a validator hangs, while its consensus goes on answering. The timeouts are the default ones. */
import { Network, Random, Scheduler } from "@coracle/sim";
import { seedCount } from "@coracle/testing";
import { expect, it } from "vitest";
import type { CoreConfig } from "../src/core/types.ts";
import { createValidators } from "../src/core/validators.ts";
import { type BftOptions, coreConfigOf, resolve } from "../src/options.ts";
import { keyOf, signAs, simCrypto } from "./sim/crypto.ts";
import { CHAIN_ID } from "./sim/dishonest.ts";
import { NodeDisk, SimNode, type World } from "./sim/node.ts";

const DEADLINE_MS = 15_000;
/** Long enough for each validator to be the proposer. */
const HANG_MS = 45_000;
/** mezo's pause between blocks, which is longer than the default. */
const PAUSE_MS = 3000;

const settings = resolve({
  genesis: { chainId: CHAIN_ID, validators: [] },
  timing: { pauseMs: PAUSE_MS },
} as unknown as BftOptions);

const configOf = (id: string): CoreConfig => ({
  ...coreConfigOf(settings, simCrypto),
  key: { publicKey: id, sign: (text) => signAs(id, text) },
});

/** The longest time without a new block, once the applications of `hung` validators have begun to hang. */
function longestGapMs(seed: number, size: number, hung: number): number {
  const scheduler = new Scheduler();
  const random = new Random(seed);
  const network = new Network(scheduler, random.fork(), { loss: 0, duplicate: 0.05, minDelayMs: 1, maxDelayMs: 40 });
  const ids = Array.from({ length: size }, (_, i) => keyOf(i + 1));
  const validators = createValidators(ids.map((publicKey) => ({ publicKey, power: 10 })));
  const blockTimes: number[] = [];
  const nodes: SimNode[] = [];
  const world: World = {
    scheduler,
    random,
    tickMs: settings.timing.tickMs,
    genesis: { height: 0, hash: "", time: 0, appHash: "", validators, lastValidators: validators, commit: undefined },
    now: () => 1e12 + scheduler.now,
    send: ({ id: from }, to, message) => {
      for (const [i, id] of ids.entries())
        if (id !== from && id === (to ?? id))
          network.send(from, id, () => nodes[i]?.take({ type: "message", from, message }));
    },
    decided: (_, height) => {
      blockTimes[height - 1] ??= scheduler.now;
    },
  };
  for (const id of ids) nodes.push(new SimNode(world, id, configOf(id), new NodeDisk()));
  scheduler.runUntil(random.between(10_000, 20_000));
  const before = blockTimes.length;
  expect(before, `blocks before the hang, seed ${seed}`).toBeGreaterThan(0);
  for (let i = 0; i < hung; i++) (nodes[(seed + i) % size] as SimNode).isApplicationHung = true;
  scheduler.runUntil(scheduler.now + HANG_MS);
  const times = [...blockTimes.slice(before - 1), scheduler.now];
  return Math.max(...times.slice(1).map((time, i) => time - (times[i] as number)));
}

it.each([4, 7])("a block comes within 15 s while the application of one of %i validators hangs", (size) => {
  for (let seed = 1; seed <= seedCount(8); seed++) {
    const gapMs = longestGapMs(seed, size, 1);
    expect(gapMs, `seed ${seed}`).toBeLessThan(DEADLINE_MS);
    expect(gapMs, `its turn to propose came, seed ${seed}`).toBeGreaterThan(PAUSE_MS + settings.timing.proposeMs);
  }
});

it("no block comes while the applications of two of four validators hang", () => {
  expect(longestGapMs(1, 4, 2)).toBeGreaterThan(2 * DEADLINE_MS);
});
