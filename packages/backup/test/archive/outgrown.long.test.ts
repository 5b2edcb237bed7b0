import { expect, test } from "vitest";
import { MINUTE_MS } from "../../src/units.ts";
import { World } from "./world.ts";

test("a log that has outgrown its base brings the next base backup forward, and its segments stay small", async () => {
  const world = new World();
  const startedAtMs = world.now();
  const agent = world.start();
  await world.run(500);
  const data = Buffer.alloc(1 << 20);
  for (let index = 1; index <= 260; index++)
    world.store.shard().log.push({ epoch: 1, index, timeMs: world.now(), data });
  await world.run(500);
  expect(agent.status()).toMatchObject({ nextBaseAtMs: startedAtMs + 10 * MINUTE_MS, shards: [{ index: 260 }] });
  expect(Math.max(...[...world.objects.values()].map(({ length }) => length))).toBeLessThan(8 << 20);
});
