/** Throws at every step of every operation, and finds the store unchanged. `TEST_SEED=n` varies the data. */
import { DamageError } from "@coracle/base/integrity";
import { describe, expect, it, vi } from "vitest";
import { ReplyError } from "../src/reply.ts";
import { queriesWith } from "../src/server/commands/commands.ts";
import { ScanCursors } from "../src/server/cursors.ts";
import { SLOTS } from "../src/shards/slot.ts";
import { EDITS } from "../src/store/edits.ts";
import { encodeEntry, inDatabase, type Operation } from "../src/store/entry.ts";
import type { LayeredKeyspace } from "../src/store/layered-keyspace.ts";
import { NO_LIMITS } from "../src/store/meter.ts";
import { OPERATIONS, operation, runOperation, transactionOf } from "../src/store/operations.ts";
import { SizeCounter } from "../src/store/size-counter.ts";
import { SlotCopy } from "../src/store/slots/copy.ts";
import { restoreOperation } from "../src/store/staged-restore.ts";
import { storedValue } from "../src/store/value.ts";
import { many } from "./support/every-type.ts";
import { redisClient, soloPerTest } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { arm, disarm, NEIGHBOUR, OUT_OF_MEMORY, REFUSAL, stateOf } from "./support/step-faults.ts";
import { COMMAND_WORKLOADS, INTERNAL_WORKLOADS, NOW, operationOf, prepare, SEED } from "./support/workloads.ts";

const WORKLOADS = [...COMMAND_WORKLOADS, ...INTERNAL_WORKLOADS];
const query = queriesWith(new ScanCursors(), NO_LIMITS);
const onDamage = vi.fn();
const solo = soloPerTest({}, { onDamage });

const live = () => solo.store.ownership.space;
const scratchOf = (space: LayeredKeyspace) => Object.assign(space.scratch(), { now: space.now });
const apply = (...operations: Operation[]) => solo.log.propose(encodeEntry(NOW, operations));
const slots = (change: object, batch = Buffer.alloc(0)) => operation("slots", JSON.stringify(change), batch);
const join = (shard: number) => slots({ type: "join", storeId: "store", shard, incarnation: `shard ${shard}` });

function outcomeOf(space: LayeredKeyspace, write: Operation): unknown {
  try {
    return runOperation(space, write, query);
  } catch (error) {
    return error;
  }
}

/** After all failures, the write must do the same as on a twin that has seen none. Returns its reply. */
function failAtEachStep(space: LayeredKeyspace, write: Operation, title: string, stride = 1): unknown {
  const rowsOf = (one: LayeredKeyspace) => stateOf(Object.assign(scratchOf(one), { hasCollections: true }));
  const twin = scratchOf(space);
  const expected = [outcomeOf(twin, write), rowsOf(twin)];
  let notifications = 0;
  space.onChange = () => notifications++;
  for (const table of [space.ownership.keys, space.parts]) {
    table.sizeCounter = new SizeCounter(table);
    table.sizeCounter.advance(Number.POSITIVE_INFINITY);
  }
  const before = stateOf(space);
  for (let step = 0; ; step += stride)
    for (const error of [REFUSAL, OUT_OF_MEMORY]) {
      arm(step, error);
      const outcome = outcomeOf(space, write);
      if (!disarm()) {
        expect([outcome, rowsOf(space)], title).toEqual(expected);
        return outcome;
      }
      const answer = error === REFUSAL ? new ReplyError(error.message) : error;
      expect([[outcome].flat(), notifications, stateOf(space)], `${title}, step ${step}`).toEqual([
        [answer],
        0,
        before,
      ]);
    }
}

it("every operation has a workload", () => {
  const writes = [...WORKLOADS.map((words) => operationOf(words, NOW)), transactionOf([], []), join(0)];
  const covered = new Set(writes.flatMap(({ code, args }) => [code, code === OPERATIONS.edit.code && String(args[0])]));
  const all = [...Object.values(OPERATIONS).map(({ code }) => code), ...EDITS.keys()];
  expect(all.filter((one) => !covered.has(one))).toEqual([]);
});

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

  it("in each step of a shard that receives slots, which takes keys of those slots only", async () => {
    await prepare(solo, ["K", "H", "L", "Z"], seededRandom(SEED));
    const all = [[0, SLOTS - 1]];
    const batch = new SlotCopy(scratchOf(live()).ownership, all, false).next(false);
    await apply(operation("clear"));
    const move = { id: "move", from: 0, to: 1, slots: all, epoch: 2, target: "shard 1" };
    const stage = (moving) => slots({ type: "stage", move: { ...move, slots: moving }, batch: 0, isLast: true }, batch);
    const steps = [join(1), stage([[0, 0]]), stage(all), slots({ type: "accept", id: "move" })];
    const notMoving = new ReplyError("ERR A move has sent a key of a slot that is not moving.");
    expect(steps.map((step) => failAtEachStep(live(), step, String(step.args[0])))).toEqual([1, notMoving, 1, 1]);
    expect(live().size).toBe(4);
  });

  it("when it changes more rows in place than the undo log can copy", async () => {
    const zadd = (factor: number) =>
      operationOf(["zadd", "Z", ...many(600, (i) => [`${(i * factor) % 601}`, `@${i}`])], NOW);
    await apply(zadd(1), zadd(3));
    expect(failAtEachStep(live(), zadd(7), "zadd", 2003)).toBe(0);
  });

  it("in a batch of a restore, which can then be sent again", async () => {
    const [value, part] = [storedValue(Buffer.from("v")), Buffer.of(0, 0, 0, 0, 0, 1, 0)];
    const batches = {
      add: ["a", value, "b", value],
      extend: ["a", "w"],
      addParts: [part, value],
      extendPart: [part, "w"],
    };
    await apply(restoreOperation("begin", "id"));
    for (const [batch, [name, args]] of Object.entries(batches).entries()) {
      const before = stateOf(solo.store.stagedScratch());
      for (let step = 0; ; step++) {
        arm(step, REFUSAL);
        await apply(restoreOperation(name, "id", [String(batch), ...args]));
        if (!disarm()) break;
        expect(stateOf(solo.store.stagedScratch())).toBe(before);
      }
    }
    expect(await apply(restoreOperation("finish", "id", ["4"]))).toEqual([2]);
  });
});

describe("a failure of this member", () => {
  const damage = { file: "data.mdb", problem: "injected" };

  it.each(["redis.call('incr', 'k')", "redis.pcall('incr', 'k')", "pcall(redis.call, 'incr', 'k')"])(
    "ends a script in %s, none of whose writes are kept; damage is reported",
    async (call) => {
      const client = redisClient(solo.server.port);
      onDamage.mockClear();
      for (const error of [OUT_OF_MEMORY, new DamageError(damage)]) {
        arm(0, error);
        const outcome = await client.eval(`redis.call('incr', '${NEIGHBOUR}') ${call}`, 0).catch(String);
        disarm();
        expect([outcome, solo.log.entries]).toEqual([expect.stringContaining("injected"), 0]);
      }
      expect(onDamage.mock.calls).toEqual([[damage]]);
    },
  );

  it("leaves `apply`, and the entry does not count as applied", async () => {
    arm(1, OUT_OF_MEMORY);
    await expect(apply(operationOf(["incr", "k"], NOW)).finally(disarm)).rejects.toBe(OUT_OF_MEMORY);
    expect(solo.store.applied().index).toBe(0);
  });
});
