/** How long an agent and its members wait for each other when they stop. */
import { expect, test } from "vitest";
import { FinalLogOffer } from "../../src/member.ts";
import type { SourceMember } from "../../src/source.ts";
import { ToyStore } from "./toy.ts";
import { World } from "./world.ts";

/** Two shards of one member each. */
async function start() {
  const world = new World(2);
  const released = new Set<number>();
  const stopped = new ToyStore(world.now, 0);
  const memberOf = (shard: number): SourceMember => ({
    id: String(shard),
    shard,
    async poll() {
      await new Promise<void>((done) => world.clock.after(100, done));
      return stopped.shards.has(shard) ? "stopped" : "running";
    },
    readFinalLog: (after, signal) => stopped.source().readLog(shard, after, signal),
    release: async () => void released.add(shard),
  });
  const members = async () => [0, 1].filter((shard) => !released.has(shard)).map(memberOf);
  const agent = world.start({ source: { ...world.store.source(), members } });
  await world.write("ab");
  return {
    world,
    agent,
    released,
    writeAndStop(shard: number, values: string) {
      for (const value of values) world.store.write(value, shard);
      stopped.shards.set(shard, { ...world.store.shard(shard) });
      world.store.shard(shard).isDown = true;
    },
    /** Resolves with how long it took. */
    async terminate() {
      const startMs = world.now();
      await agent.drain();
      await agent.stop();
      return world.now() - startMs;
    },
  };
}

test("an agent that is stopped first stays for shards that stop one after the other", async () => {
  const { world, writeAndStop, terminate } = await start();
  const tookMs = terminate();
  await world.run(3000);
  writeAndStop(0, "cdefg");
  await world.run(3000);
  writeAndStop(1, "x");
  await world.run(30_000);
  expect(await world.restore()).toBe("abcdefg|x");
  expect(await tookMs).toBeLessThan(7500);
});

test("an agent that alone is stopped ends soon, and releases the members", async () => {
  const { world, released, terminate } = await start();
  const [tookMs] = await Promise.all([terminate(), world.run(30_000)]);
  expect([tookMs, released.size]).toEqual([4000, 2]);
});

test.each([
  [10_000, "abc|x"],
  [60_000, "ab|"],
])("a bucket that is away for %i ms holds up no member, nor the agent beyond its grace period", async (ms, values) => {
  const { world, released, writeAndStop, terminate } = await start();
  const backAtMs = world.now() + ms;
  world.gate = async (_, run) => (world.now() < backAtMs ? Promise.reject(new Error("away")) : run());
  writeAndStop(0, "c");
  writeAndStop(1, "x");
  const tookMs = terminate();
  await world.run(200);
  expect(released.size).toBe(2);
  await world.run(30_000);
  expect(await tookMs).toBeLessThan(25_000);
  expect(await world.restore()).toBe(values);
});

test("an agent that outlives its members archives their last writes, and then reports that they are gone", async () => {
  const { world, agent, writeAndStop } = await start();
  writeAndStop(0, "c");
  writeAndStop(1, "x");
  await world.run(10_000);
  expect([await world.restore(), agent.status().state]).toEqual(["abc|x", "failing"]);
});

test("a member offers its log only to an agent that watches, until that releases it", async () => {
  const [unwatched, watched] = [new FinalLogOffer(), new FinalLogOffer()];
  await watched.poll();
  const offers = [unwatched.offer("log"), watched.offer("log")];
  expect([unwatched.take(), await watched.poll(), watched.take()]).toEqual([undefined, "stopped", "log"]);
  watched.release();
  await Promise.all(offers);
  expect(watched.take()).toBeUndefined();
});
