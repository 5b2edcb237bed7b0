/** Throws at every step of some operations, and finds the store unchanged. atomicity.long.test.ts has all others. */

import { DamageError } from "@coracle/base/integrity";
import { describe, expect, it, vi } from "vitest";
import { ReplyError } from "../src/reply.ts";
import { SLOTS } from "../src/shards/slot.ts";
import { EDITS } from "../src/store/apply/edits.ts";
import { OPERATIONS, operation, transactionOf } from "../src/store/apply/operations.ts";
import { restoreOperation } from "../src/store/apply/staged-restore.ts";
import { encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { SlotCopy } from "../src/store/slots/copy.ts";
import { failAtEachStep, join, scratchOf, slots, WORKLOADS } from "./support/fail-each-step.ts";
import { redisClient, soloPerTest } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { arm, disarm, NEIGHBOUR, OUT_OF_MEMORY, REFUSAL, stateOf } from "./support/step-faults.ts";
import { NOW, operationOf, prepare, SEED } from "./support/workloads.ts";

const onDamage = vi.fn();
const solo = soloPerTest({}, { onDamage });

const live = () => solo.store.ownership.space;
const apply = (...operations: Operation[]) => solo.log.propose(encodeEntry(NOW, operations));

const IMPORT = ["begin a source", "open a s  1", "advance a s 1", "note a n x", "restart a b", "abort b"].map((line) =>
  operation("import", ...line.split(" ")),
);

it("every operation has a workload", () => {
  const writes = [...WORKLOADS.map((words) => operationOf(words, NOW)), transactionOf([], []), join(0), ...IMPORT];
  const covered = new Set(writes.flatMap(({ code, args }) => [code, code === OPERATIONS.edit.code && String(args[0])]));
  const all = [...Object.values(OPERATIONS).map(({ code }) => code), ...EDITS.keys()];
  expect(all.filter((one) => !covered.has(one))).toEqual([]);
});

describe("an operation that throws at any step changes nothing, and only a refusal becomes its reply", () => {
  it.each(["mset K a H b new c", "rename L H", "lmove L L2 left right", "flushall"])("in %s", async (line) => {
    const words = line.split(" ");
    await prepare(solo, words, seededRandom(SEED));
    expect(failAtEachStep(live(), operationOf(words, NOW), line)).not.toBeInstanceOf(ReplyError);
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

  it("in each step of an import", () => {
    expect(IMPORT.map((step) => failAtEachStep(live(), step, String(step.args[0])))).toEqual(IMPORT.map(() => 1));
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
