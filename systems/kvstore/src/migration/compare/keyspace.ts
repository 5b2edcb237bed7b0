/** Reads one database of the source or the store, whichever node has each key. */

import { copyOf } from "../../buffers.ts";
import { type Client, formatReply } from "../../client/client.ts";
import { KvStoreError } from "../../errors.ts";
import type { Words } from "../../rdb/commands.ts";
import type { Reading } from "../../redis/digests.ts";
import { fieldsIn } from "../../redis/queries.ts";
import { itemsOf, type Reply, ReplyError } from "../../reply.ts";
import { hasSlot, type SlotRanges, slotOf } from "../../shards/slot.ts";
import type { Exclusions } from "../exclusions.ts";
import type { ImportClient } from "../import-client.ts";
import { isForbidden, readSourceInfo } from "../source-info.ts";

export interface KeyNode {
  readonly slots: SlotRanges;
  /** Error replies are among the results. */
  read(commands: readonly Words[]): Promise<readonly Reply[]>;
}

/** The reply of PTTL. */
export const NO_KEY = -2;

/** Each batch waits once for the store to catch up. */
export const BATCH_KEYS = 2000;
const LARGE_KEY_BYTES = 64 * 1024;
const MAX_BATCH_BYTES = 8 * 1024 * 1024;
/** Errors that would be the same for other keys. */
const GENERAL_ERROR = /^(NOPERM|NOAUTH|MOVED|ASK|CLUSTERDOWN|LOADING|ERR unknown)/;

export const sourceNode = ({ client, slots }: { client: Client; slots: SlotRanges }, database: number): KeyNode => ({
  slots,
  async read(commands) {
    const replies = await client.callEach([["SELECT", `${database}`], ...commands]);
    const selected = replies.shift();
    // A connection that may not select is in database 0.
    if (selected instanceof ReplyError && (database > 0 || !/^(NOPERM|ERR)/.test(selected.message)))
      throw stopped(selected.message);
    return replies;
  },
});

export const storeNode = (shard: ImportClient, database: number): KeyNode => ({
  slots: shard.slots,
  read: (commands) => shard.read(commands, database),
});

export function nodeOf<Node extends Pick<KeyNode, "slots">>(nodes: readonly Node[], key: Buffer): Node {
  const slot = slotOf(key);
  const node = nodes.find(({ slots }) => hasSlot(slots, slot));
  if (!node) throw stopped(`no node of the source has slot ${slot}`);
  return node;
}

const stopped = (why: string): KvStoreError => new KvStoreError("refused", `The keys can't be read: ${why}`);

/** Rejects for an error reply. */
export async function callOn(node: KeyNode, ...words: Words): Promise<Reply> {
  const [reply = null] = await node.read([words]);
  if (reply instanceof ReplyError) throw stopped(reply.message);
  return reply;
}

export async function* scanKeys(nodes: readonly KeyNode[], exclusions?: Exclusions): AsyncGenerator<readonly Buffer[]> {
  for (const node of nodes) {
    let cursor = "0";
    do {
      const [next = null, keys = null] = itemsOf(await callOn(node, "SCAN", cursor, "COUNT", `${BATCH_KEYS}`));
      // Copies, or each key that is kept would hold on to its whole reply.
      const page = itemsOf(keys).map((key) => copyOf(key as Buffer));
      yield exclusions ? page.filter(exclusions.keeps) : page;
      cursor = formatReply(next);
    } while (cursor !== "0");
  }
}

export async function countKeysOn(node: KeyNode): Promise<number> {
  const [size] = await node.read([["DBSIZE"]]);
  if (typeof size === "number") return size;
  let count = 0;
  for await (const { length } of scanKeys([node])) count += length;
  return count;
}

/** Gives each node its keys, and resolves with the results in the order of `keys`. */
export async function byNode<Node extends Pick<KeyNode, "slots">, T>(
  nodes: readonly Node[],
  keys: readonly Buffer[],
  read: (node: Node, keys: readonly Buffer[]) => Promise<readonly T[]>,
): Promise<readonly T[]> {
  if (keys.length === 0) return [];
  if (nodes.length === 1) return read(nodes[0] as Node, keys);
  const owners = keys.map((key) => nodeOf(nodes, key));
  const readOn = async (node: Node) =>
    [
      node,
      (
        await read(
          node,
          keys.filter((_, i) => owners[i] === node),
        )
      ).values(),
    ] as const;
  const results = new Map(await Promise.all([...new Set(owners)].map(readOn)));
  return owners.map((node) => results.get(node)?.next().value as T);
}

/** Runs a reader for each key, in one pipeline for each node and step. An error reply ends a reader, as its result. */
export const readEach = <T>(nodes: readonly KeyNode[], all: readonly Buffer[], begin: (key: Buffer) => Reading<T>) =>
  byNode(nodes, all, async (node, keys) => {
    const readers = keys.map((key) => {
      const reading = begin(key);
      return { reading, step: advance(reading, []) };
    });
    for (let active = readers; active.length > 0; active = active.filter(({ step }) => !step.done)) {
      const commands: Words[] = [];
      const ends = active.map(({ step }) => commands.push(...(step.value as readonly Words[])));
      const replies = await node.read(commands);
      active.forEach((reader, i) => {
        reader.step = advance(reader.reading, replies.slice(i > 0 ? ends[i - 1] : 0, ends[i]));
      });
    }
    return readers.map(({ step }) => step.value as T | ReplyError);
  });

function advance<T>(reading: Reading<T>, replies: readonly Reply[]): IteratorResult<readonly Words[], T | ReplyError> {
  const error = replies.find((reply) => reply instanceof ReplyError);
  if (error && GENERAL_ERROR.test(error.message)) throw stopped(error.message);
  return error ? { done: true, value: error } : reading.next(replies);
}

export async function missingOn(nodes: readonly KeyNode[], all: readonly Buffer[]): Promise<Buffer[]> {
  const isMissing = await byNode(nodes, all, async (node, keys) => {
    // Mostly none is, which one command shows. A cluster refuses it.
    if ((await node.read([["EXISTS", ...keys]]))[0] === keys.length) return keys.map(() => false);
    return (await node.read(keys.map((key) => ["PTTL", key]))).map((ttl) => typeof ttl !== "number" || ttl === NO_KEY);
  });
  return all.filter((_, i) => isMissing[i]);
}

/** The small keys together, and then each large one alone, from the smallest on. That bounds the replies. */
export async function batchesOf(
  source: readonly KeyNode[],
  keys: readonly Buffer[],
): Promise<{ keys: readonly Buffer[]; isLarge: boolean }[]> {
  const sizes = await byNode(source, keys, (node, own) => node.read(own.map((key) => ["MEMORY", "USAGE", key])));
  const sized = keys.map((key, i) => ({
    key,
    bytes: sizes[i] instanceof ReplyError ? LARGE_KEY_BYTES : Number(sizes[i]),
  }));
  const batches: { keys: Buffer[]; isLarge: boolean }[] = [];
  let totalBytes = 0;
  for (const { key, bytes } of sized.filter((each) => each.bytes <= LARGE_KEY_BYTES)) {
    if (totalBytes >= batches.length * MAX_BATCH_BYTES) batches.push({ keys: [], isLarge: false });
    batches.at(-1)?.keys.push(key);
    totalBytes += bytes;
  }
  const large = sized.filter(({ bytes }) => bytes > LARGE_KEY_BYTES).sort((a, b) => a.bytes - b.bytes);
  return [...batches, ...large.map(({ key }) => ({ keys: [key], isLarge: true }))];
}

/** The code of each, as Latin-1. None if the command is forbidden: see `hiddenLibraries`. */
export async function librariesOf(node: KeyNode): Promise<ReadonlyMap<string, string>> {
  const [reply = null] = await node.read([["FUNCTION", "LIST", "WITHCODE"]]);
  if (reply instanceof ReplyError && !isForbidden(reply)) throw stopped(reply.message);
  const libraries = itemsOf(reply).map(fieldsIn);
  return new Map(
    libraries.map((each) => [formatReply(each.library_name ?? ""), (each.library_code as Buffer).toString("latin1")]),
  );
}

/** How many libraries this user may not list; NaN if unknown. A service that has removed the command has none. */
export async function hiddenLibraries(client: Client): Promise<number> {
  const [reply] = await client.callEach([["FUNCTION", "LIST"]]);
  if (!(reply instanceof ReplyError) || reply.message.startsWith("ERR unknown command")) return 0;
  return Number((await readSourceInfo(client, "memory")).number_of_libraries);
}
