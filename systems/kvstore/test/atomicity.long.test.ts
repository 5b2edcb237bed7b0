import { describe, expect, it } from "vitest";
import type { Words } from "./support/conversation.ts";
import { redisClient, soloPerTest } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { arm, disarm, NEIGHBOUR, REFUSAL, stateOf } from "./support/step-faults.ts";
import { BLOCKING_WORKLOADS, COMMAND_WORKLOADS, expanded, prepare, SEED } from "./support/workloads.ts";

const solo = soloPerTest();
const live = () => solo.store.ownership.space;

describe("a client's command that is refused at any step changes nothing, and keeps the writes around it", () => {
  const SCRIPT = "redis.call('incr', KEYS[1]) local r = redis.pcall(unpack(ARGV)) redis.call('incr', KEYS[1]) return r";
  const around = async (batch, words: Words) =>
    (
      await batch
        .incr(NEIGHBOUR)
        .call(...words)
        .incr(NEIGHBOUR)
        .exec()
    )[1][0];
  const both = [...COMMAND_WORKLOADS, ...BLOCKING_WORKLOADS];

  it.each([
    ["in a pipeline", (client, words) => around(client.pipeline(), words)],
    ["in MULTI", (client, words) => around(client.multi(), words)],
    ["in a script", (client, words) => client.eval(SCRIPT, 1, NEIGHBOUR, ...words).catch((error) => error)],
  ])("%s", async (path, run) => {
    const [client, random] = [redisClient(solo.server.port), seededRandom(SEED + path.length)];
    for (const words of both) {
      await prepare(solo, words, random);
      await client.set(NEIGHBOUR, 0);
      const before = stateOf(live());
      for (let step = 0; ; step++) {
        arm(step, REFUSAL);
        const outcome = await run(client, expanded(words));
        disarm();
        if (step > 0 && !(outcome instanceof Error)) break;
        const found = [outcome.message, String(live().get(Buffer.from(NEIGHBOUR))), stateOf(live())];
        expect(found, `${words.join(" ")}, step ${step}`).toEqual([REFUSAL.message, `\0${2 * step + 2}`, before]);
      }
    }
  });

  it("when it was blocked, and another client's write wakes it", async () => {
    const [waiter, writer, random] = [redisClient(solo.server.port), redisClient(solo.server.port), seededRandom(SEED)];
    for (const words of BLOCKING_WORKLOADS) {
      const key = words.includes("L") ? "L" : "Z";
      await prepare(solo, words, random);
      const before = stateOf(live());
      for (let step = 0; ; step++) {
        await writer.rename(key, NEIGHBOUR);
        const woken = waiter.call(...words).catch((error) => error);
        while (!(await writer.info("clients")).includes("blocked_clients:1"));
        arm(step, REFUSAL);
        await writer.rename(NEIGHBOUR, key);
        const outcome = await woken;
        disarm();
        if (step > 0 && !(outcome instanceof Error)) break;
        expect([outcome.message, stateOf(live())], `${words[0]}, step ${step}`).toEqual([REFUSAL.message, before]);
      }
    }
  });
});
