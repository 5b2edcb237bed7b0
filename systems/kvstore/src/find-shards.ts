/** Finds the shards of a kvstore through any of its members. */
import { setTimeout as delay } from "node:timers/promises";
import { followRedirects, formatReply, type Target } from "./client/client.ts";
import { KvStoreError } from "./errors.ts";
import { layoutAt } from "./read-layout.ts";
import type { Reply } from "./reply.ts";
import type { Layout, ShardLayout } from "./server/cluster/layout.ts";
import { SLOTS, type SlotRanges } from "./shards/slot.ts";
import type { ShardMember } from "./shards/topology.ts";

export const jsonIn = <T>(reply: Reply | undefined): T => JSON.parse(formatReply(reply ?? null)) as T;

/** Undefined for a kvstore without shards. */
export const readLayout = (target: Target): Promise<Layout | undefined> => followRedirects(target, layoutAt);

export const targetAt = (target: Target, { id, client: { host, port } }: ShardMember): Target => ({
  ...target,
  host: target.tunnel ? id : host,
  port,
  isAnnounced: true,
});

/** Throws `connection` while the shard has no primary. */
export function primaryTarget(target: Target, { shard, primary, members }: ShardLayout): Target {
  const member = members.find(({ id }) => id === primary);
  if (member) return targetAt(target, member);
  throw new KvStoreError("connection", `Shard ${shard} has no primary now. See: kvstore status`);
}

/** Whether each slot is in exactly one of the sets. */
export function coverAllSlots(sets: readonly SlotRanges[]): boolean {
  let next = 0;
  for (const [first, last] of sets.flat().sort(([a], [b]) => a - b)) {
    if (first !== next) return false;
    next = last + 1;
  }
  return next === SLOTS;
}

const MAX_ATTEMPTS = 20;
const RETRY_MS = 250;

/**
 * Runs `attempt` with the shards that have slots. It resolves with undefined if their own answers did not cover each slot
 * once, as during a handover, and is then repeated. Rejects with `refused` if that goes on for some seconds.
 */
export async function withAllSlots<T>(
  target: Target,
  attempt: (owners: readonly ShardLayout[]) => Promise<T | undefined>,
): Promise<T> {
  for (let left = MAX_ATTEMPTS; left > 0; left--) {
    const owners = (await readLayout(target))?.shards.filter(({ slots }) => slots.length > 0) ?? [];
    const result = await attempt(owners);
    if (result !== undefined) return result;
    await delay(RETRY_MS);
  }
  throw new KvStoreError(
    "refused",
    "Some slots have no owner, or their handover does not end; `kvstore status` says why. Nothing was changed. " +
      "If a shard has lost all its disks, restore it: coracle restore kvstore --shard N (with --from agent, if one runs)",
  );
}

/** Like `Promise.all`, but rejects only once all have ended, so that the caller can clean up behind them. */
export async function allSettledOrThrow<T>(work: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}
