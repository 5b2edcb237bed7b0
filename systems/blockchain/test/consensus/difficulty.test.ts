import { describe, expect, test } from "vitest";
import { type ChainNode, medianTimePast, nextBits } from "../../src/consensus/difficulty.ts";
import { devnet, regtest } from "../../src/consensus/params.ts";
import { targetOf, workOf } from "../../src/consensus/target.ts";
import { Random } from "../chain/support/random.ts";
import { childOf, genesisNode, nodesAt } from "./chain-nodes.ts";

/** Simulates how long blocks take at a given hash rate. Headers have times in whole seconds. */
class Simulation {
  node: ChainNode = genesisNode(devnet);
  now = devnet.genesis.header.time + 40_000_000;
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = new Random(seed);
  }

  /**
   * Mines blocks, and returns how many seconds they took. `clock` returns the time that the miner writes into the
   * header.
   */
  mine(count: number, hashesPerSecond: number, clock: (now: number) => number = (now) => now): number {
    const before = this.now;
    for (let i = 0; i < count; i++) {
      const bits = nextBits(devnet, this.node);
      this.now += (-Math.log(1 - this.#random.next()) * Number(workOf(bits))) / hashesPerSecond;
      const time = Math.max(Math.floor(clock(this.now)), medianTimePast(this.node) + 1);
      this.node = childOf(this.node, time, bits);
    }
    return this.now - before;
  }
}

const seeds = [1, 2, 3, 4, 5];

describe("devnet's difficulty", () => {
  test.each(seeds)("converges from the easiest target to a block every ten seconds (seed %i)", (seed) => {
    const chain = new Simulation(seed);
    const settling = chain.mine(300, 1e6);
    expect(settling).toBeLessThan(300 * 10);
    const seconds = chain.mine(1000, 1e6) / 1000;
    expect(seconds).toBeGreaterThan(8.5);
    expect(seconds).toBeLessThan(11.5);
  });

  test.each(seeds)("follows a falling and a rising hash rate (seed %i)", (seed) => {
    const chain = new Simulation(seed);
    chain.mine(400, 1e6);
    // Seven of eight miners leave. After some slow blocks, the old pace returns.
    expect(chain.mine(60, 1.25e5)).toBeLessThan(60 * 40);
    expect(chain.mine(300, 1.25e5) / 300).toBeLessThan(12.5);
    chain.mine(100, 1e7);
    const seconds = chain.mine(300, 1e7) / 300;
    expect(seconds).toBeGreaterThan(8);
    expect(seconds).toBeLessThan(12);
  });

  test.each(seeds)("allows no burst of blocks after a day without mining (seed %i)", (seed) => {
    const chain = new Simulation(seed);
    chain.mine(400, 1e6);
    chain.now += 86_400;
    expect(chain.mine(100, 1e6)).toBeGreaterThan(600);
  });

  test.each(seeds)(
    "keeps the block interval if a fifth of the timestamps are as far ahead as allowed (seed %i)",
    (seed) => {
      const chain = new Simulation(seed);
      chain.mine(400, 1e6);
      let block = 0;
      const clock = (now: number) => (block++ % 5 === 0 ? now + devnet.maxFutureSeconds : now);
      const seconds = chain.mine(1000, 1e6, clock) / 1000;
      expect(seconds).toBeGreaterThan(8.5);
      expect(seconds).toBeLessThan(11.5);
    },
  );

  test("does not speed up blocks if all timestamps jump back and forth", () => {
    const chain = new Simulation(7);
    chain.mine(400, 1e6);
    let block = 0;
    const seconds = chain.mine(2000, 1e6, (now) => now + (block++ % 13 < 7 ? devnet.maxFutureSeconds : -1e6)) / 2000;
    expect(seconds).toBeGreaterThan(8.5);
  });

  test("is the easiest for the first two blocks, whatever their times", () => {
    const first = childOf(genesisNode(devnet), devnet.genesis.header.time + 1e8);
    expect(nextBits(devnet, genesisNode(devnet))).toBe(devnet.powLimitBits);
    expect(nextBits(devnet, first)).toBe(devnet.powLimitBits);
  });

  test("stays between the proof-of-work limit and a target above zero", () => {
    let node = nodesAt(devnet, ...Array.from({ length: 30 }, (_, i) => 2e9 + i * 1000));
    expect(nextBits(devnet, node)).toBe(devnet.powLimitBits);
    for (let i = 0; i < 12_000; i++) node = childOf(node, node.time, nextBits(devnet, node));
    expect(targetOf(nextBits(devnet, node))).toBeGreaterThan(0n);
  });
});

describe("regtest's difficulty", () => {
  test("never changes", () => {
    expect(nextBits(regtest, nodesAt(regtest, 1_300_000_000, 1_300_000_001))).toBe(0x207fffff);
  });
});

describe("medianTimePast", () => {
  test("is the median of the last eleven timestamps", () => {
    const times = Array.from({ length: 12 }, (_, i) => 2_000_000_000 + ((i * 7) % 11));
    const sorted = times.slice(-11).toSorted((a, b) => a - b);
    expect(medianTimePast(nodesAt(regtest, ...times))).toBe(sorted[5]);
  });

  test("uses the blocks that exist if there are fewer than eleven", () => {
    expect(medianTimePast(genesisNode(regtest))).toBe(regtest.genesis.header.time);
    expect(medianTimePast(nodesAt(regtest, 2e9, 2e9 + 5))).toBe(2e9);
  });
});
