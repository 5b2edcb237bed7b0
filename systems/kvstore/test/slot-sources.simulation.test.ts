/** Slots move between shards that come and go. Each shard's log is then cut by its own clock, as in a restore. */
import { seedCount } from "@coracle/testing";
import { expect, it } from "vitest";
import { acceptanceIn, chooseSources, type ReplayedShard } from "../src/archive/slot-sources.ts";
import { sourceStep, targetStep } from "../src/shards/decide.ts";
import { applyChange, isBusy, ownSlots, type RecordChange, type ShardRecord } from "../src/shards/record.ts";
import { countSlots, hasSlot, SLOTS, type SlotRanges } from "../src/shards/slot.ts";
import { seededRandom } from "./support/seeded-random.ts";

const STEPS = 400;
const SHARDS = 3;
/** One key in each of these slots. Its value is the step of its last write. */
const KEYS = [0, 4096, 8192, 12_288];

interface State {
  readonly record?: ShardRecord | undefined;
  readonly values: Readonly<Record<number, number | undefined>>;
}

const slotsOf = ({ record }: State, shard: number): SlotRanges =>
  record ? ownSlots(record) : shard === 0 ? [[0, SLOTS - 1]] : [];
const keysIn = (slots: SlotRanges) => KEYS.filter((key) => hasSlot(slots, key));
const valuesOf = (keys: readonly number[], value: (key: number) => number | undefined) =>
  Object.fromEntries(keys.map((key) => [key, value(key)]));

/** The state of each shard, and the values that clients know, after each step. */
function simulate(random: (below: number) => number) {
  const states: State[] = Array.from({ length: SHARDS }, () => ({ values: valuesOf(KEYS, () => -1) }));
  let truth = states[0].values;
  return Array.from({ length: STEPS }, (_, step) => {
    const shard = random(SHARDS);
    const { record, values } = states[shard];
    if (random(3) === 0) {
      const frozen = record?.outgoing?.stage === "frozen" ? record.outgoing.move.slots : [];
      const open = keysIn(slotsOf(states[shard], shard)).filter((key) => !hasSlot(frozen, key));
      const written = valuesOf(open, () => step);
      truth = { ...truth, ...written };
      states[shard] = { record, values: { ...values, ...written } };
    } else {
      const change = nextChange(states, shard, String(step), random);
      const next = change && applyChange(record, change);
      const copied =
        change?.type === "stage"
          ? valuesOf(keysIn(change.move.slots), (key) => states[change.move.from].values[key])
          : {};
      // FLUSHALL or the sweep may remove the keys as soon as they are released.
      const gone = change?.type === "release" ? valuesOf(keysIn(record.outgoing.move.slots), () => undefined) : {};
      if (next) states[shard] = { record: next, values: { ...values, ...copied, ...gone } };
    }
    return { states: [...states], truth };
  });
}

function nextChange(
  states: State[],
  shard: number,
  id: string,
  random: (below: number) => number,
): RecordChange | undefined {
  const { record } = states[shard];
  const join = { type: "join", storeId: "store", shard, incarnation: id } as const;
  if (!record) return (shard === 0 || states[0].record) && random(4) === 0 ? join : undefined;
  const { outgoing, incoming, version } = record;
  if (outgoing) {
    const target = states[outgoing.move.to].record;
    if (random(6) === 0) return { type: "abort", id: outgoing.move.id };
    return outgoing.stage === "copying" ? { type: "freeze", id: outgoing.move.id } : sourceStep(outgoing, target);
  }
  const decision = incoming && targetStep(incoming, states[incoming.move.from].record);
  if (decision) return decision;
  if (record.hasLeftovers) return { type: "sweep", version, isLast: true };
  const offer = states.find((other) => other.record?.outgoing?.move.to === shard)?.record?.outgoing;
  if (offer)
    return { type: "stage", move: offer.move, batch: incoming?.batches ?? 0, isLast: offer.stage === "frozen" };
  const to = random(SHARDS);
  const target = states[to].record?.incarnation;
  return target ? { type: "begin", version, count: 4096 * (1 + random(3)), id, to, target } : undefined;
}

type History = ReturnType<typeof simulate>;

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
