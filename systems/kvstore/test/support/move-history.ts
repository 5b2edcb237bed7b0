/** A model of shards that move slots at random, by the product's rules, while clients write. */
import { sourceStep, targetStep } from "../../src/shards/decide.ts";
import { applyChange, ownSlots, type RecordChange, type ShardRecord } from "../../src/shards/record.ts";
import { hasSlot, SLOTS, type SlotRanges } from "../../src/shards/slot.ts";

export const STEPS = 400;
export const SHARDS = 3;
/** One key in each of these slots. Its value is the step of its last write. */
export const KEYS = [0, 4096, 8192, 12_288];

interface State {
  readonly record?: ShardRecord | undefined;
  readonly values: Readonly<Record<number, number | undefined>>;
}

export const slotsOf = ({ record }: State, shard: number): SlotRanges =>
  record ? ownSlots(record) : shard === 0 ? [[0, SLOTS - 1]] : [];
export const keysIn = (slots: SlotRanges) => KEYS.filter((key) => hasSlot(slots, key));
const valuesOf = (keys: readonly number[], value: (key: number) => number | undefined) =>
  Object.fromEntries(keys.map((key) => [key, value(key)]));

/** The state of each shard, and the values that clients know, after each step. */
export function simulate(random: (below: number) => number, keysGoAt: "release" | "finish" = "release") {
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
      const gone = change?.type === keysGoAt ? valuesOf(keysIn(record.outgoing.move.slots), () => undefined) : {};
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

export type History = ReturnType<typeof simulate>;
