/** Connections to the two sides of a migration, for the commands that run beside the follower. */
import { addAbortListener } from "node:events";
import { pause, withTimeout } from "@coracle/base/async";
import type { Client, Target } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import { addressOf, openRedis, type RedisAddress } from "../redis/connection.ts";
import type { ReplicationPoint } from "../redis/replica-link.ts";
import {
  type ImportClient,
  ImportError,
  type ImportRecord,
  type ImportStatus,
  openImportClients,
} from "./import-client.ts";
import { KeyReader } from "./key-reader.ts";
import { hasReached, heartbeatOf, isSettled, positionOf } from "./progress.ts";
import { readSource, type SourcePrimary, type SourceTopology } from "./source.ts";
import { isPrimary, readSourceInfo } from "./source-info.ts";

export interface Addresses {
  readonly source: RedisAddress;
  readonly target: Target;
}

export interface StoreSide extends AsyncDisposable {
  readonly shards: readonly ImportClient[];
  /** Its record decides how the migration ends. */
  readonly first: ImportClient;
  statuses(): Promise<readonly ImportStatus[]>;
  countKeys(): Promise<number>;
}

export interface OpenPrimary extends SourcePrimary {
  readonly client: Client;
  readonly reader: KeyReader;
}

export interface SourceSide extends SourceTopology, AsyncDisposable {
  readonly primaries: readonly OpenPrimary[];
}

export interface StreamEnd extends ReplicationPoint {
  readonly stream: string;
}

const [MIN_POLL_MS, MAX_POLL_MS] = [2, 50];

export async function closeAll(connections: readonly AsyncDisposable[]): Promise<void> {
  for (const connection of connections) await connection[Symbol.asyncDispose]();
}

export async function openStoreSide(target: Target): Promise<StoreSide> {
  const shards = await openImportClients(target, { retryMs: target.timeoutMs });
  return {
    shards,
    first: shards[0] as ImportClient,
    statuses: () => Promise.all(shards.map((shard) => shard.status())),
    countKeys: async () => (await Promise.all(shards.map((shard) => shard.countKeys()))).reduce((a, b) => a + b),
    [Symbol.asyncDispose]: () => closeAll(shards),
  };
}

export async function openSourceSide(seed: RedisAddress): Promise<SourceSide> {
  const topology = await readSource(seed);
  const primaries: OpenPrimary[] = [];
  const close = () => closeAll(primaries.flatMap(({ client, reader }) => [client, reader]));
  try {
    for (const primary of topology.primaries)
      primaries.push({ ...primary, client: await openRedis(primary.node), reader: new KeyReader(primary.node) });
  } catch (error) {
    await close();
    throw error;
  }
  return { ...topology, primaries, [Symbol.asyncDispose]: close };
}

/** Sends the command to all primaries, and resolves with whether all accepted it. */
export async function tryOnAll({ primaries }: SourceSide, ...words: readonly string[]): Promise<boolean> {
  const results = await Promise.allSettled(primaries.map(({ client }) => client.call(...words)));
  return results.every(({ status }) => status === "fulfilled");
}

export const readStreamEnds = ({ primaries }: SourceSide): Promise<readonly StreamEnd[]> =>
  Promise.all(
    primaries.map(async ({ client, stream }) => {
      const info = await readSourceInfo(client, "replication");
      if (!isPrimary(info)) throw new KvStoreError("connection", "The source has failed over. Run this again.");
      return { stream, replid: info.master_replid ?? "", offset: Number(info.master_repl_offset) };
    }),
  );

/** Whether the record is of a copy of this source. One without replication IDs is known by its addresses. */
export async function isCopyOf(source: SourceSide, record: ImportRecord | undefined): Promise<boolean> {
  const ends = await readStreamEnds(source);
  return source.primaries.every(({ stream, node }, i) => {
    const replid = ends[i]?.replid;
    return (
      positionOf(record, stream)?.replid === replid &&
      (replid || heartbeatOf(record)?.sources[stream] === addressOf(node))
    );
  });
}

/**
 * Waits until every shard has all that the source has acknowledged by now, and resolves with the id of that copy.
 * Resolves with undefined as soon as the time is up or the signal aborts, even if a side does not answer.
 * Marked keys are waited for only with `mustSettle`.
 */
export async function catchUp(
  source: SourceSide,
  store: StoreSide,
  timeoutMs: number,
  {
    signal = new AbortController().signal,
    mustSettle = false,
  }: { signal?: AbortSignal | undefined; mustSettle?: boolean } = {},
): Promise<string | undefined> {
  const ended = withTimeout(signal, Math.max(1, Math.ceil(timeoutMs)));
  const timedOut = new Promise<undefined>((resolve) => addAbortListener(ended, () => resolve(undefined)));
  return Promise.race([readStreamEnds(source).then((ends) => reach(store, ends, mustSettle, ended)), timedOut]);
}

async function reach(
  store: StoreSide,
  ends: readonly StreamEnd[],
  mustSettle: boolean,
  signal: AbortSignal,
): Promise<string | undefined> {
  for (let pollMs = MIN_POLL_MS; !signal.aborted; pollMs = Math.min(pollMs + 1, MAX_POLL_MS)) {
    const records = (await store.statuses()).map(({ record }) => record);
    if (records[0]?.phase === "finished") throw new ImportError("finished", "The store has taken over meanwhile.");
    if (records.some((record) => record?.phase !== "importing"))
      throw new KvStoreError("refused", "The migration has ended meanwhile. See: kvstore migrate status");
    const id = records[0]?.id;
    const hasAll = records.every((each) => each?.id === id && ends.every((end) => hasReached(each, end.stream, end)));
    if (hasAll && (!mustSettle || isSettled(records))) return id;
    await pause(pollMs, signal);
  }
  return undefined;
}
