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
  type CommitCommand,
  commitRestore,
  freezerOf,
  type ReplaceOptions,
  removeSafetyCopy,
  saveSafetyCopy,
  stageRestore,
  unchangedError,
} from "./replace.ts";
import { planRestore, type RestoreScope, type ShardPlan, shardsToAsk } from "./shards/restore-plan.ts";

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
/** Bounds the pause of a shard's writers, in case this program ends during it. */
const MAX_WRITE_PAUSE_MS = 5000;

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
      const wanted = jsonIn<ReshardProgress>(await callOnce(target, "CLUSTER", "PROGRESS")).wanted ?? 0;
      const isCensus = attempt >= ATTEMPTS_BEFORE_LOST;
      const answers = await allSettledOrThrow(shardsToAsk(known, isCensus).map(pauseShard)).catch((error: unknown) =>
        Promise.reject(unchangedError(error)),
      );
      const plan = planRestore(answers, { ...scope, wanted, isCensus });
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

/**
 * Like `replaceAll`. If it rejects with `uncertain`, the message names the shards that have the new keys. A single shard
 * is restored while clients go on, so its writers are paused until `resumeWriters`: they would spoil the comparison.
 */
export async function replaceInShards(
  shards: readonly PausedShard[],
  sendOf: (owns: OwnsKey) => ReplaceOptions["send"],
  { target, dir, shard: only }: Pick<ReplaceOptions, "target" | "dir"> & RestoreScope,
): Promise<string | undefined> {
  let safetyCopy: string | undefined;
  let commitCommands: readonly CommitCommand[];
  try {
    commitCommands = await allSettledOrThrow(
      shards.map(async ({ client, owns, adopts }) => [
        ...(await stageRestore(client, sendOf(owns))),
        ...(adopts ? [adopts.epoch, ...adopts.slots.flat()].map(String) : []),
      ]),
    );
    if (only !== undefined) await keepSettings(shards[0] as PausedShard, commitCommands[0] as CommitCommand);
    const mayLackSlots = only !== undefined || shards.some(({ adopts }) => adopts);
    const freezers = shards.map(({ client }, i) => freezerOf(client, commitCommands[i] as CommitCommand));
    await whileFrozen(dir === false ? [] : freezers, async () => {
      safetyCopy = (await countKeysOf(shards)) > 0 ? await saveSafetyCopy(target, dir, mayLackSlots) : undefined;
    });
    if (only !== undefined) await shards[0]?.client.call("CLIENT", "PAUSE", String(MAX_WRITE_PAUSE_MS), "WRITE");
  } catch (error) {
    await removeSafetyCopy(safetyCopy);
    throw unchangedError(error);
  }
  const outcomes = await Promise.allSettled(
    shards.map(({ shard, client }, i) => {
      const commitCommand = commitCommands[i] as CommitCommand;
      return commitRestore(client, commitCommand, async () =>
        callOnce(await currentPrimary(target, shard), ...commitCommand),
      );
    }),
  );
  const [failure] = outcomes.filter((outcome) => outcome.status === "rejected");
  if (!failure) return safetyCopy;
  const states = outcomes.map(stateOf);
  if (states.some((state) => state !== "unchanged")) throw incompleteError(shards, states, failure.reason, safetyCopy);
  await removeSafetyCopy(safetyCopy);
  throw unchangedError(failure.reason);
}

/** A server that does not know the subcommand does not share its settings either. */
async function keepSettings({ client }: PausedShard, [, , id = ""]: CommitCommand): Promise<void> {
  await client.call("REPLACEMENT", "SINGLE-SHARD", id).catch(unlessUnknown);
}

export const resumeWriters = ({ primary }: PausedShard): Promise<unknown> => callOnce(primary, "CLIENT", "UNPAUSE");

async function currentPrimary(target: Target, shard: number): Promise<Target> {
  const found = (await readLayout(target))?.shards.find((layout) => layout.shard === shard);
  if (!found) throw new KvStoreError("connection", `Shard ${shard} is not known any more.`);
  return primaryTarget(target, found);
}

function stateOf(outcome: PromiseSettledResult<void>): string {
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
