/**
 * Decides which shards a restore loads, and with which slots. Pure.
 *
 * A shard gets the slots that it owns now, whoever had them in the backup: those that have moved since would otherwise
 * have two owners, or none. What a lost shard owned is written down nowhere else, so its slots are found by a census:
 * they are those that no shard owns while all are paused.
 */
import { type Acceptance, isAccepted, needing } from "@coracle/base";
import { KvStoreError, unchangedRefusal } from "../../errors.ts";
import { coverAllSlots } from "../../find-shards.ts";
import type { Layout, ShardLayout } from "../../server/cluster/layout.ts";
import { EPOCH_GAP } from "../../shards/record.ts";
import { countSlots, SLOTS, type SlotRanges, without } from "../../shards/slot.ts";
import type { LostSlots, ShardProgress } from "../../shards/types.ts";

export interface RestoreScope extends Acceptance {
  /** Restore only this shard. The others keep their keys. */
  readonly shard?: number | undefined;
  /** Make all checks, and change nothing. */
  readonly isDryRun?: boolean | undefined;
}

export interface ShardPlan {
  readonly shard: number;
  /** Its slots after the restore. */
  readonly slots: SlotRanges;
  readonly adopts?: LostSlots;
}

/** What a shard's primary says of itself, and of the others. */
export interface ShardAnswer extends Omit<ShardPlan, "adopts"> {
  readonly view: Layout;
}

interface PlanOptions extends RestoreScope {
  /** The setting SHARDS. */
  readonly wanted: number;
  /** Whether all shards that have members were asked. */
  readonly isCensus: boolean;
}

/** Throws `refused` if one of them has another store's disks, since it would never answer. */
export function shardsToAsk(
  known: readonly ShardLayout[],
  reported: readonly Pick<ShardProgress, "shard" | "isForeign">[],
  isCensus: boolean,
): readonly ShardLayout[] {
  const asked = known.filter(({ members, slots }) => members.length > 0 && (isCensus || slots.length > 0));
  if (reported.some(({ shard, isForeign }) => isForeign && asked.some((each) => each.shard === shard)))
    throw unchangedRefusal("The shards have the disks of different stores; `coracle status kvstore` says what to do.");
  return asked;
}

/** Undefined if the answers don't settle it, so that the shards must be asked again. */
export function planRestore<T extends ShardAnswer>(
  answers: readonly T[],
  options: PlanOptions,
): readonly (T & ShardPlan)[] | undefined {
  const owned = answers.map(({ slots }) => slots);
  const lost = owned.reduce((left, slots) => without(left, slots), [[0, SLOTS - 1]]);
  if (!coverAllSlots([...owned, lost])) return undefined;
  const chosen = answers.filter(({ shard }) => shard === (options.shard ?? shard));
  const owners = chosen.filter(({ slots }) => slots.length > 0);
  if (owners.length > 0 && (lost.length === 0 || options.shard !== undefined)) return owners;
  if (lost.length === 0) throw unchangedRefusal(`Shard ${options.shard} has no slots, and none are lost.`);
  const [storeId, ...otherIds] = new Set(answers.map(({ view }) => view.storeId));
  if (!options.isCensus || storeId === undefined || otherIds.length > 0) return undefined;
  checkNoneAbsent(answers, lost, options);
  const heir = chosen.find(({ slots }) => slots.length === 0) ?? chosen[0];
  if (!heir) throw unchangedRefusal(`There is no shard ${options.shard}.`);
  const epoch = EPOCH_GAP + Math.max(...answers.flatMap(({ view }) => view.shards.map((shard) => shard.epoch)));
  const slots = [...heir.slots, ...lost].sort(([a], [b]) => a - b);
  return [...owners.filter((owner) => owner !== heir), { ...heir, slots, adopts: { slots: lost, epoch } }];
}

/** A shard that only lacks its pods still has its keys, and newer ones than any backup. */
function checkNoneAbsent(answers: readonly ShardAnswer[], lost: SlotRanges, options: PlanOptions): void {
  const isAbsent = (shard: number): boolean => !answers.some((answer) => answer.shard === shard);
  const problem = (shard: number): string =>
    `${countSlots(lost)} slots have no owner, but shard ${shard} has no pods, and may own them. Start its pods.`;
  const needed = [...Array(options.wanted).keys()].find(isAbsent);
  if (needed !== undefined) throw new KvStoreError("connection", `${problem(needed)} Nothing was changed.`);
  const lastOwner = answers
    .flatMap(({ view }) => view.shards)
    .find(({ shard, slots }) => isAbsent(shard) && slots.length > 0);
  const harm = "--give-up-silent-members";
  const advice = `If it gave all slots away before it was removed, add ${harm}.`;
  if (lastOwner && !isAccepted(options, harm))
    throw needing(unchangedRefusal(`${problem(lastOwner.shard)} ${advice}`), harm);
}
