/**
 * Restores a backup into a sharded store. Slot migration is paused, and each shard gets its keys in a staging area
 * (replace.ts). Only when all have everything are they told to switch. That is atomic in each shard, but not across
 * them.
 */
import { createReadStream } from "node:fs";
import { Client, callOnce, type Target } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import type { SnapshotRows } from "../rdb/content.ts";
import type { ShardLayout } from "../server/cluster/layout.ts";
import { type SlotRanges, slotOf, slotTable } from "../shards/slot.ts";
import { collectionIdIn } from "../store/collections/head.ts";
import { collectionIdOf, isSystemRow } from "../store/collections/parts.ts";
import type { BackupRows, CheckedBackup } from "./backup-file.ts";
import {
  asSentence,
  type CommitCommand,
  commitRestore,
  type ReplaceOptions,
  removeSafetyCopy,
  saveSafetyCopy,
  stageRestore,
  unchangedError,
} from "./replace.ts";
import { allSettledOrThrow, coverAllSlots, jsonIn, primaryTarget, readLayout, withAllSlots } from "./shards/layout.ts";
import { systemRows } from "./shards/merge.ts";
import { keysIn } from "./snapshot-keys.ts";

export type OwnsKey = (key: Uint8Array) => boolean;

export interface PausedShard {
  readonly shard: number;
  /** A connection to its primary. The shard keeps its slots for as long as this is open. */
  readonly client: Client;
  readonly owns: OwnsKey;
}

/** Runs `work` while no slot moves. A move that is still copying is given up, and begins again afterwards. */
export async function withMovesPaused<T>(
  target: Target,
  work: (shards: readonly PausedShard[]) => Promise<T>,
): Promise<T> {
  const clients: Client[] = [];
  const release = () => Promise.all(clients.splice(0).map((client) => client[Symbol.asyncDispose]()));
  const pauseShard = async (layout: ShardLayout) => {
    const client = await Client.open(primaryTarget(target, layout));
    clients.push(client);
    return { shard: layout.shard, client, slots: jsonIn<SlotRanges>(await client.call("REPLACEMENT", "HOLD")) };
  };
  try {
    const paused = await withAllSlots(target, async (owners) => {
      await release();
      const shards = await allSettledOrThrow(owners.map(pauseShard)).catch((error: unknown) =>
        Promise.reject(unchangedError(error)),
      );
      return coverAllSlots(shards.map(({ slots }) => slots)) ? shards : undefined;
    });
    return await work(paused.map(({ slots, ...shard }) => ({ ...shard, owns: keyFilterOf(slots) })));
  } finally {
    await release();
  }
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
  { target, dir }: Pick<ReplaceOptions, "target" | "dir">,
): Promise<string | undefined> {
  let safetyCopy: string | undefined;
  let commitCommands: readonly CommitCommand[];
  try {
    commitCommands = await allSettledOrThrow(shards.map(({ client, owns }) => stageRestore(client, sendOf(owns))));
    safetyCopy = (await countKeysOf(shards)) > 0 ? await saveSafetyCopy(target, dir) : undefined;
  } catch (error) {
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

/** One shard's keys of a backup, with their parts, and all users, function libraries and scripts. */
export async function* keysOfShard(file: string, owns: OwnsKey): AsyncGenerator<SnapshotRows> {
  const ids = new Set<number | undefined>();
  for await (const part of keysIn(createReadStream(file)))
    if ("parts" in part)
      yield { parts: part.parts.filter(({ key }) => isSystemRow(key) || ids.has(collectionIdOf(key))) };
    else if ("rows" in part) {
      const rows = part.rows.filter(({ key }) => owns(key));
      for (const { stored } of rows) ids.add(collectionIdIn(stored));
      yield { database: part.database, rows };
    }
}

/** Like `keysOfShard`, as rows to restore. All keys of the backup must be in database 0. */
export async function* contentOfShard(
  { file, hasShardsFormat }: CheckedBackup,
  owns: OwnsKey,
): AsyncGenerator<BackupRows> {
  let lastId = 0;
  for await (const part of keysOfShard(file, owns)) {
    if ("rows" in part) for (const { stored } of part.rows) lastId = Math.max(lastId, collectionIdIn(stored) ?? 0);
    if (!("header" in part)) yield part;
  }
  yield { parts: systemRows(lastId, hasShardsFormat) };
}
