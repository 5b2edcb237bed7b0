/** Slots move between shards that come and go. Each shard's log is then cut by its own clock, as in a restore. */
import { seedCount } from "@coracle/testing";
import { expect, it } from "vitest";
import { acceptanceIn, chooseSources, type ReplayedShard } from "../src/archive/slot-sources.ts";
import { isBusy } from "../src/shards/record.ts";
import { countSlots, SLOTS } from "../src/shards/slot.ts";
import { type History, KEYS, keysIn, SHARDS, STEPS, simulate, slotsOf } from "./support/move-history.ts";
import { seededRandom } from "./support/seeded-random.ts";

interface Cut {
  readonly shard: number;
  readonly base: number;
  readonly at: number;
  /** The archive's last step. */
  readonly end: number;
}

const ways = new Set<string>();

/** Does what rebuild.ts does. */
function restore(history: History, cuts: readonly Cut[]) {
  const replayed = cuts.map(({ shard, base, at }): ReplayedShard => {
    const outgoingAt = (step: number) => history[step].states[shard].record?.outgoing;
    const releases = Array.from({ length: at - base }, (_, i) => base + 1 + i)
      .filter((step) => outgoingAt(step)?.stage === "released" && outgoingAt(step - 1)?.stage !== "released")
      .map((index) => ({ move: outgoingAt(index).move, index }));
    return { shard, record: history[at].states[shard].record, releases };
  });
  const copies = chooseSources(replayed).flatMap((source) => {
    const { shard, at, end } = cuts.find((cut) => cut.shard === source.shard);
    const stateAt = (step: number) => history[step].states[shard];
    ways.add("moveId" in source ? "acceptance from a removed shard" : source.at);
    if (source.at !== "acceptance") return [{ ...stateAt(source.at === "release" ? source.index - 1 : at), ...source }];
    const found = [];
    for (let step = at + 1, awaited = [source]; step <= end && awaited.length > 0; step++) {
      if (!stateAt(step).record) continue;
      const { accepted, waiting } = acceptanceIn(stateAt(step).record, awaited);
      found.push({ ...stateAt(step), slots: accepted });
      awaited = waiting;
    }
    return found;
  });
  const values = copies.flatMap(({ slots, values }) => keysIn(slots).map((key) => [key, values[key]]));
  return { slots: countSlots(copies.flatMap(({ slots }) => slots)), values: values.sort(([a], [b]) => a - b) };
}

it("restores each slot once, with the values of that moment, however the logs are cut", () => {
  for (let seed = 1; seed <= seedCount(40); seed++) {
    const random = seededRandom(seed);
    const history = simulate(random);
    for (let time = 0; time < STEPS - 100; time++) {
      const check = (name: string, cuts: readonly Cut[], mayLackSlots = false): void => {
        const { slots, values } = restore(history, cuts);
        const moments = history.slice(time, Math.max(time, ...cuts.map(({ at }) => at)) + 1);
        const isTrue = values.every(([key, value]) => moments.some(({ truth }) => truth[key] === value));
        const isWhole = slots === SLOTS && values.every(([key], i) => key === KEYS[i]);
        if (!isTrue || !(isWhole || (mayLackSlots && slots < SLOTS)))
          expect.fail(`seed ${seed}, ${name}: ${JSON.stringify({ cuts, slots, values })}`);
      };
      const exact = history[time].states.map((_, shard) => ({ shard, base: time, at: time, end: time }));
      const skewed = exact.map(({ shard }) => ({ shard, at: time + random(30), end: STEPS - 1 }));
      const hasPods = ({ shard }: Cut): boolean => {
        const state = history[time].states[shard];
        return shard === 0 || slotsOf(state, shard).length > 0 || (state.record !== undefined && isBusy(state.record));
      };
      const lost = random(SHARDS);
      check("at the archive's end", exact);
      check("without idle shards", exact.filter(hasPods));
      check(
        "skewed clocks",
        skewed.map((cut) => ({ ...cut, base: time })),
      );
      check(
        "skewed clocks, at base backups",
        skewed.map((cut) => ({ ...cut, base: cut.at })),
      );
      check(
        "without a shard",
        exact.filter(({ shard }) => shard !== lost).map((cut) => ({ ...cut, end: STEPS - 1 })),
        true,
      );
    }
  }
  expect([...ways].sort()).toEqual(["acceptance", "acceptance from a removed shard", "release", "target-time"]);
});
