import { expect } from "vitest";
import { ReplyError } from "../../src/reply.ts";
import { queriesWith } from "../../src/server/commands/commands.ts";
import { ScanCursors } from "../../src/server/cursors.ts";
import { operation, runOperation } from "../../src/store/apply/operations.ts";
import type { Operation } from "../../src/store/encoding/entry.ts";
import type { LayeredKeyspace } from "../../src/store/keyspaces/layered-keyspace.ts";
import { SizeCounter } from "../../src/store/memtable/size-counter.ts";
import { NO_LIMITS } from "../../src/store/meter.ts";
import { arm, disarm, OUT_OF_MEMORY, REFUSAL, stateOf } from "./step-faults.ts";
import { COMMAND_WORKLOADS, INTERNAL_WORKLOADS } from "./workloads.ts";

const query = queriesWith(new ScanCursors(), NO_LIMITS);

export const WORKLOADS = [...COMMAND_WORKLOADS, ...INTERNAL_WORKLOADS];
export const scratchOf = (space: LayeredKeyspace) => space.scratch();
export const slots = (change: object, batch = Buffer.alloc(0)) => operation("slots", JSON.stringify(change), batch);
export const join = (shard: number) => slots({ type: "join", storeId: "store", shard, incarnation: `shard ${shard}` });

export function outcomeOf(space: LayeredKeyspace, write: Operation): unknown {
  try {
    return runOperation(space, write, query);
  } catch (error) {
    return error;
  }
}

/** After all failures, the write must do the same as on a twin that has seen none. Returns its reply. */
export function failAtEachStep(space: LayeredKeyspace, write: Operation, title: string, stride = 1): unknown {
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
