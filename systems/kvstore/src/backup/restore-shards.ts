/**
 * Restores a backup into a sharded store. Slot migration is paused, and each shard gets its keys in a staging area
 * (replace.ts). Only when all have everything are they told to switch. That is atomic in each shard, but not across
 * them.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Client, callOnce, type Target } from "../client/client.ts";
import { unlessUnknown, whileFrozen } from "../client/freeze.ts";
import { KvStoreError } from "../errors.ts";
import { allSettledOrThrow, jsonIn, primaryTarget, readLayout } from "../find-shards.ts";
import type { Layout, ShardLayout } from "../server/cluster/layout.ts";
import { type SlotRanges, slotOf, slotTable } from "../shards/slot.ts";
import type { ReshardProgress } from "../shards/types.ts";
import {
  asSentence,
  commitRestore,
  freezerOf,
  type Replaced,
  type ReplaceOptions,
  removeSafetyCopy,
  savePresent,
  unchangedError,
} from "./replace.ts";
import { RestoreProgress } from "./restore-progress.ts";
import { planRestore, type RestoreScope, type ShardPlan, shardsToAsk } from "./shards/restore-plan.ts";
import { compareUploads, stageRestore, type Upload } from "./upload.ts";

export type OwnsKey = (key: Uint8Array) => boolean;

export interface PausedShard extends ShardPlan {
  readonly primary: Target;
  /** A connection to its primary. The shard keeps its slots for as long as this is open. */
  readonly client: Client;
  readonly owns: OwnsKey;
}

const MAX_ATTEMPTS = 20;
const RETRY_MS = 250;
/** Slots that the known owners lack for so many attempts may be lost, and not only in a handover. */
const ATTEMPTS_BEFORE_LOST = 3;

/**
 * Runs `work` on the shards to restore, while no slot moves. A move that is still copying is given up, and begins again
 * afterwards. A dry run pauses nothing.
 */
export async function withMovesPaused<T>(
  target: Target,
  work: (shards: readonly PausedShard[]) => Promise<T>,
  scope: RestoreScope = {},
): Promise<T> {
  const clients: Client[] = [];
  const pauseShard = async (layout: ShardLayout) => {
    const primary = primaryTarget(target, layout);
    const client = await Client.open(primary);
    clients.push(client);
    const view = jsonIn<Layout>(await client.call("CLUSTER", "LAYOUT"));
    const slots = scope.isDryRun ? view.served : jsonIn<SlotRanges>(await client.call("REPLACEMENT", "HOLD"));
    return { shard: layout.shard, primary, client, view, slots };
  };
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    try {
      const known = (await readLayout(target))?.shards ?? [];
      const progress = jsonIn<ReshardProgress>(await callOnce(target, "CLUSTER", "PROGRESS"));
      const isCensus = attempt >= ATTEMPTS_BEFORE_LOST;
      const asked = shardsToAsk(known, progress.shards, isCensus);
      const answers = await allSettledOrThrow(asked.map(pauseShard)).catch((error: unknown) =>
        Promise.reject(unchangedError(error)),
      );
      const plan = planRestore(answers, { ...scope, wanted: progress.wanted ?? 0, isCensus });
      if (plan) return await work(plan.map((shard) => ({ ...shard, owns: keyFilterOf(shard.slots) })));
    } finally {
      for (const client of clients.splice(0)) await client[Symbol.asyncDispose]();
    }
    await delay(RETRY_MS);
  }
  throw new KvStoreError(
    "connection",
    "The shards don't agree yet on who owns the slots; `kvstore status` says why. Nothing was changed.",
  );
}

function keyFilterOf(slots: SlotRanges): OwnsKey {
  const table = slotTable(slots);
  return (key) => table[slotOf(key)] === 1;
}

export async function countKeysOf(shards: readonly PausedShard[]): Promise<number> {
  const counts = await allSettledOrThrow(shards.map(({ client }) => client.call("DBSIZE")));
  return counts.reduce((sum: number, count) => sum + Number(count), 0);
}

/** Like `replaceAll`. If it rejects with `uncertain`, the message names the shards that have the new keys. */
export async function replaceInShards(
  shards: readonly PausedShard[],
  sendOf: (owns: OwnsKey) => ReplaceOptions["send"],
  options: Omit<ReplaceOptions, "send"> & RestoreScope,
): Promise<Replaced> {
  const { target, dir, shard: only, progress = new RestoreProgress() } = options;
  let safetyCopy: string | undefined;
  let uploads: readonly Upload[];
  try {
    uploads = await allSettledOrThrow(shards.map(({ client, owns }) => stageRestore(client, sendOf(owns), options)));
    await compareUploads(uploads, progress);
    if (only !== undefined) await keepSettings(uploads[0] as Upload);
    const mayLackSlots = only !== undefined || shards.some(({ adopts }) => adopts);
    await whileFrozen(dir === false ? [] : uploads.map(freezerOf), async () => {
      safetyCopy = await savePresent(await countKeysOf(shards), options, mayLackSlots);
    });
  } catch (error) {
    await removeSafetyCopy(safetyCopy);
    throw unchangedError(error);
  }
  const outcomes = await Promise.allSettled(
    shards.map(({ shard, client, adopts }, i) => {
      const adoption = adopts ? [adopts.epoch, ...adopts.slots.flat()].map(String) : [];
      const commitCommand = [...(uploads[i] as Upload).commitCommand, ...adoption];
      return commitRestore(client, commitCommand, async () =>
        callOnce(await currentPrimary(target, shard), ...commitCommand),
      );
    }),
  );
  const [failure] = outcomes.filter((outcome) => outcome.status === "rejected");
  const keys = outcomes.reduce((sum, outcome) => sum + (outcome.status === "fulfilled" ? outcome.value : 0), 0);
  if (!failure) return { keys, uploads, safetyCopy };
  const states = outcomes.map(stateOf);
  if (states.some((state) => state !== "unchanged")) throw incompleteError(shards, states, failure.reason, safetyCopy);
  await removeSafetyCopy(safetyCopy);
  throw unchangedError(failure.reason);
}

/** A server that does not know the subcommand does not share its settings either. */
async function keepSettings({ client, id }: Upload): Promise<void> {
  await client.call("REPLACEMENT", "SINGLE-SHARD", id).catch(unlessUnknown);
}

async function currentPrimary(target: Target, shard: number): Promise<Target> {
  const found = (await readLayout(target))?.shards.find((layout) => layout.shard === shard);
  if (!found) throw new KvStoreError("connection", `Shard ${shard} is not known any more.`);
  return primaryTarget(target, found);
}

function stateOf(outcome: PromiseSettledResult<unknown>): string {
  if (outcome.status === "fulfilled") return "restored";
  return outcome.reason instanceof KvStoreError && outcome.reason.code === "uncertain" ? "unknown" : "unchanged";
}

function incompleteError(
  shards: readonly PausedShard[],
  states: readonly string[],
  cause: unknown,
  safetyCopy: string | undefined,
): KvStoreError {
  const list = shards.map(({ shard }, i) => `shard ${shard} ${states[i]}`).join(", ");
  const where = safetyCopy === undefined ? "" : ` A copy of what was there before is ${safetyCopy}.`;
  const text = `The restore did not end in all shards (${list}): ${asSentence(cause)} Run it again with --replace.${where}`;
  return new KvStoreError("uncertain", text, { cause });
}
