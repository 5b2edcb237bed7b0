/** Throws at every step of every operation, and finds the store unchanged. `TEST_SEED=n` varies the data. */

import { describe, expect, it } from "vitest";
import { ReplyError } from "../src/reply.ts";
import { SLOTS } from "../src/shards/slot.ts";
import { transactionOf } from "../src/store/apply/operations.ts";
import { encodeEntry, inDatabase, type Operation } from "../src/store/encoding/entry.ts";
import type { Words } from "./support/conversation.ts";
import { many } from "./support/every-type.ts";
import { failAtEachStep, join, outcomeOf, scratchOf, slots, WORKLOADS } from "./support/fail-each-step.ts";
import { redisClient, soloPerTest } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { arm, disarm, NEIGHBOUR, REFUSAL, stateOf } from "./support/step-faults.ts";
import {
  BLOCKING_WORKLOADS,
  COMMAND_WORKLOADS,
  expanded,
  NOW,
  operationOf,
  prepare,
  SEED,
} from "./support/workloads.ts";

const solo = soloPerTest();
const live = () => solo.store.ownership.space;
const apply = (...operations: Operation[]) => solo.log.propose(encodeEntry(NOW, operations));

describe("an operation that throws at any step changes nothing, and only a refusal becomes its reply", () => {
  it.each([
    ["as a log entry", 0, live, (write) => write],
    ["in a transaction on another database", 5, live, (write) => transactionOf([], [inDatabase(write, 5)])],
    ["in a dry run or a prepared entry", 0, () => scratchOf(live()), (write) => write],
  ])("%s", async (path, database, spaceOf, wrap) => {
    const random = seededRandom(SEED + path.length);
    for (const words of WORKLOADS) {
      await prepare(solo, words, random, database);
      const reply = failAtEachStep(spaceOf(), wrap(operationOf(words, NOW)), words.join(" "));
      expect(
        [reply].flat(9).filter((one) => one instanceof ReplyError || one instanceof Error),
        words[0],
      ).toEqual([]);
    }
  });

  it("in a frozen slot, whose move a write aborts, and after some slots have moved away", async () => {
    const random = seededRandom(SEED);
    for (const words of WORKLOADS) {
      await prepare(solo, words, random);
      for (const hasMoved of [false, true]) {
        const space = scratchOf(live());
        const count = hasMoved ? SLOTS / 4 + random(SLOTS / 2) : SLOTS;
        const steps = [{ type: "begin", version: 1, count, to: 1, target: "shard 1" }, { type: "freeze" }];
        if (hasMoved) steps.push({ type: "release", keys: 1, bytes: 1 });
        for (const change of [join(0), ...steps.map((step) => slots({ ...step, id: "move" }))])
          expect(outcomeOf(space, change)).toBe(1);
        const before = stateOf(scratchOf(space));
        const reply = failAtEachStep(space, operationOf(words, NOW), words.join(" "));
        if (reply instanceof ReplyError) expect(stateOf(scratchOf(space)), words[0]).toBe(before);
      }
    }
  });

  it("when it changes more rows in place than the undo log can copy", async () => {
    const zadd = (factor: number) =>
      operationOf(["zadd", "Z", ...many(600, (i) => [`${(i * factor) % 601}`, `@${i}`])], NOW);
    await apply(zadd(1), zadd(3));
    expect(failAtEachStep(live(), zadd(7), "zadd", 2003)).toBe(0);
  });
});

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
