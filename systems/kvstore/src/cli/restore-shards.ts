/**
 * Restores a backup into a sharded store. Slot migration is paused, and each shard gets its keys in a staging area
 * (replace.ts). Only when all have everything are they told to switch. That is atomic in each shard, but not across
 * them.
 */
import { createReadStream } from "node:fs";
import { Client, callOnce, type Target } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import type { Found } from "../rdb/content.ts";
import type { ShardLayout } from "../server/cluster/layout.ts";
import { type SlotRanges, slotOf, slotTable } from "../shards/slot.ts";
import { spreadIdIn } from "../store/collections/head.ts";
import { hasNoOwner, ownerOf } from "../store/collections/spread.ts";
import type { CheckedBackup, Content } from "./backup-file.ts";
import { finish, forget, keep, type LastStep, type ReplaceOptions, sentence, stage, unchanged } from "./replace.ts";
import { allEnded, coverAllSlots, jsonIn, primaryTarget, readLayout, withAllSlots } from "./shards/layout.ts";
import { ownRows } from "./shards/merge.ts";
import { keysIn } from "./snapshot-keys.ts";

export type Owns = (key: Uint8Array) => boolean;

export interface HeldShard {
  readonly shard: number;
  /** A connection to its primary. The shard keeps its slots for as long as this is open. */
  readonly client: Client;
  readonly owns: Owns;
}

/** Runs `work` while no slot moves. A move that is still copying is given up, and begins again afterwards. */
export async function withHeldShards<T>(
  target: Target,
  work: (shards: readonly HeldShard[]) => Promise<T>,
): Promise<T> {
  const clients: Client[] = [];
  const release = () => Promise.all(clients.splice(0).map((client) => client[Symbol.asyncDispose]()));
  const hold = async (layout: ShardLayout) => {
    const client = await Client.open(primaryTarget(target, layout));
    clients.push(client);
    return { shard: layout.shard, client, slots: jsonIn<SlotRanges>(await client.call("REPLACEMENT", "HOLD")) };
  };
  try {
    const held = await withAllSlots(target, async (owners) => {
      await release();
      const shards = await allEnded(owners.map(hold)).catch((error: unknown) => Promise.reject(unchanged(error)));
      return coverAllSlots(shards.map(({ slots }) => slots)) ? shards : undefined;
    });
    return await work(held.map(({ slots, ...shard }) => ({ ...shard, owns: ownsOf(slots) })));
  } finally {
    await release();
  }
}

function ownsOf(slots: SlotRanges): Owns {
  const table = slotTable(slots);
  return (key) => table[slotOf(key)] === 1;
}

export async function countKeysOf(shards: readonly HeldShard[]): Promise<number> {
  const counts = await allEnded(shards.map(({ client }) => client.call("DBSIZE")));
  return counts.reduce((sum: number, count) => sum + Number(count), 0);
}

/** Like `replaceAll`. If it rejects with `uncertain`, the message names the shards that have the new keys. */
export async function replaceInShards(
  shards: readonly HeldShard[],
  sendOf: (owns: Owns) => ReplaceOptions["send"],
  { target, dir }: Pick<ReplaceOptions, "target" | "dir">,
): Promise<string | undefined> {
  let kept: string | undefined;
  let lastSteps: readonly LastStep[];
  try {
    lastSteps = await allEnded(shards.map(({ client, owns }) => stage(client, sendOf(owns))));
    kept = (await countKeysOf(shards)) > 0 ? await keep(target, dir) : undefined;
  } catch (error) {
    throw unchanged(error);
  }
  const outcomes = await Promise.allSettled(
    shards.map(({ shard, client }, i) => {
      const lastStep = lastSteps[i] as LastStep;
      return finish(client, lastStep, async () => callOnce(await primaryNow(target, shard), ...lastStep));
    }),
  );
  const [failure] = outcomes.filter((outcome) => outcome.status === "rejected");
  if (!failure) return kept;
  const states = outcomes.map(stateOf);
  if (states.some((state) => state !== "unchanged")) throw incomplete(shards, states, failure.reason, kept);
  await forget(kept);
  throw unchanged(failure.reason);
}

async function primaryNow(target: Target, shard: number): Promise<Target> {
  const found = (await readLayout(target))?.shards.find((layout) => layout.shard === shard);
  if (!found) throw new KvStoreError("connection", `Shard ${shard} is not known any more.`);
  return primaryTarget(target, found);
}

function stateOf(outcome: PromiseSettledResult<void>): string {
  if (outcome.status === "fulfilled") return "restored";
  return outcome.reason instanceof KvStoreError && outcome.reason.code === "uncertain" ? "unknown" : "unchanged";
}

function incomplete(
  shards: readonly HeldShard[],
  states: readonly string[],
  cause: unknown,
  kept: string | undefined,
): KvStoreError {
  const list = shards.map(({ shard }, i) => `shard ${shard} ${states[i]}`).join(", ");
  const where = kept === undefined ? "" : ` A copy of what was there before is ${kept}.`;
  const text = `The restore did not end in all shards (${list}): ${sentence(cause)} Run it again with --replace.${where}`;
  return new KvStoreError("uncertain", text, { cause });
}

/** One shard's keys of a backup, with their parts, and all users, function libraries and scripts. */
export async function* keysOfShard(file: string, owns: Owns): AsyncGenerator<Found> {
  const ids = new Set<number | undefined>();
  for await (const part of keysIn(createReadStream(file)))
    if ("parts" in part) yield { parts: part.parts.filter(({ key }) => hasNoOwner(key) || ids.has(ownerOf(key))) };
    else if ("rows" in part) {
      const rows = part.rows.filter(({ key }) => owns(key));
      for (const { stored } of rows) ids.add(spreadIdIn(stored));
      yield { database: part.database, rows };
    }
}

/** The same as rows to restore. All keys of the backup must be in database 0. */
export async function* contentOfShard({ file, hasShardsFormat }: CheckedBackup, owns: Owns): AsyncGenerator<Content> {
  let lastId = 0;
  for await (const part of keysOfShard(file, owns)) {
    if ("rows" in part) for (const { stored } of part.rows) lastId = Math.max(lastId, spreadIdIn(stored) ?? 0);
    if (!("header" in part)) yield part;
  }
  yield { parts: ownRows(lastId, hasShardsFormat) };
}
