/** Tests what operators can ask a node and tell it to do. */
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { createValidators } from "../src/core/validators.ts";
import { failedRound } from "../src/driver/failed-round.ts";
import { createKey, nodeIdOf, openBft } from "../src/index.ts";

const keyOf = (n) => createKey(Buffer.alloc(32, n));
const validatorKey = keyOf(1);
const genesis = { chainId: "test", validators: [{ publicKey: validatorKey.publicKey, power: 1 }] };
const application = {
  prepareProposal: async () => Buffer.from("block"),
  processProposal: async () => ({ accept: true }),
  commit: async () => ({ appHash: Buffer.alloc(0) }),
};

const dir = tempDir(beforeEach, afterEach);
const running = new Set();
afterEach(async () => {
  await Promise.all([...running].map((node) => node.stop()));
  running.clear();
});

/** Starts a validator that decides alone, unless the options make it a follower. */
async function start(name, options = {}) {
  const node = await openBft({
    dir: join(dir, name),
    genesis,
    application,
    nodeKey: keyOf(name.length + 10),
    validatorKey,
    listen: { host: "127.0.0.1", port: 0 },
    timing: { pauseMs: 1, tickMs: 10 },
    ...options,
  });
  running.add(node);
  await node.start();
  return node;
}

const addressOf = (name, node) => `${nodeIdOf(keyOf(name.length + 10).publicKey)}@127.0.0.1:${node.port}`;

describe("a node with a halt height", () => {
  it("stops after that block, still serves it to peers, and continues when restarted without the option", async () => {
    const first = await start("first", { halt: { height: 3 } });
    await expect.poll(() => first.status().isHalted).toBe(true);
    const follower = await start("follower", { validatorKey: undefined, peers: [addressOf("first", first)] });
    await expect.poll(() => follower.status().height).toBe(3);
    expect(follower.status().peerHeights).toEqual(new Map([[nodeIdOf(keyOf(15).publicKey), 3]]));
    expect([first.status().height, first.status().error]).toEqual([3, undefined]);

    await first.stop();
    const still = await start("first", { halt: { height: 3 } });
    expect(still.status().isHalted).toBe(true);
    await still.stop();
    const again = await start("first");
    await expect.poll(() => again.status().height).toBeGreaterThan(3);
  });

  it("can halt at a block time instead of a height", async () => {
    const blocks = [];
    const node = await start("first", { halt: { time: Date.now() }, onBlock: (decided) => blocks.push(decided) });
    await expect.poll(() => node.status().isHalted).toBe(true);
    await expect.poll(() => blocks.map(({ block }) => block.header.height)).toEqual([1]);
  });
});

it("a node reports arePeersDown after its only connected peer has stopped", async () => {
  const other = await start("second", { validatorKey: undefined });
  const node = await start("first", { peers: [addressOf("first", other), addressOf("second", other)] });
  await expect.poll(() => node.status().peers).toHaveLength(1);
  expect(node.status().arePeersDown).toBe(false);
  await other.stop();
  await expect.poll(() => node.status().arePeersDown).toBe(true);
});

it("a node delays the next block while the application is idle, until it is woken", async () => {
  const asked = [];
  const node = await start("first", {
    timing: { pauseMs: 1, tickMs: 10, idleMs: 2 ** 31 - 1 },
    application: { ...application, isIdle: () => asked.push(node.status().height) > 0 },
  });
  await expect.poll(() => asked).toEqual([1]);
  node.wake();
  await expect.poll(() => asked).toEqual([1, 2]);
});

describe("a round without a block", () => {
  const keys = ["a", "b", "c", "d"].map((digit) => digit.repeat(64));
  const set = createValidators(keys.map((publicKey) => ({ publicKey, power: 1 })));
  const votes = (count, hash) => keys.slice(0, count).map((validator) => ({ validator, hash }));

  it.each([
    ["validators with 2 of 4 power take part, which is too few", "x", votes(2, "x"), [], 2],
    ["no proposal came in time", undefined, votes(4, undefined), votes(4, undefined), 0],
    ["too few accepted the proposal in time", "x", [...votes(2, "x"), ...votes(4).slice(2)], [], 0],
    ["too few saw in time that the proposal was accepted", "x", votes(3, "x"), votes(2, "x"), 1],
  ])("is given the reason: %s", (reason, proposal, prevotes, precommits, silent) => {
    const past = { round: 1, proposer: keys[0], proposal, prevotes, precommits };
    const state = { height: 7, round: 2, step: "propose", proposer: keys[1], rounds: [past] };
    const failure = failedRound(state, 1, set);
    expect(failure).toMatchObject({ height: 7, round: 1, proposer: keys[0], reason });
    expect(failure.silent).toHaveLength(silent);
    expect(failedRound(state, 0, set)).toBeUndefined();
  });
});
