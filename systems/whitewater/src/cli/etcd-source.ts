/** The source side of a live migration: fetches a snapshot of a running etcd, and then watches it for changes. */
import { WhitewaterError } from "../errors.ts";
import { rangeRequest, rangeResponse } from "../proto/kv.ts";
import {
  leaseLeasesRequest,
  leaseLeasesResponse,
  leaseTimeToLiveRequest,
  leaseTimeToLiveResponse,
} from "../proto/lease.ts";
import { snapshotRequest, snapshotResponse } from "../proto/maintenance.ts";
import type { Draft } from "../proto/message.ts";
import { type event, watchRequest, watchResponse } from "../proto/watch.ts";
import type { BackupPart } from "../store/backup-restore.ts";
import type { LeaseRow, VersionRow } from "../store/records.ts";
import { EtcdClient, type EtcdSource } from "./etcd-client.ts";

const methods = {
  snapshot: { path: "Maintenance/Snapshot", request: snapshotRequest, answer: snapshotResponse },
  range: { path: "KV/Range", request: rangeRequest, answer: rangeResponse },
  watch: { path: "Watch/Watch", request: watchRequest, answer: watchResponse, isEndless: true },
  leases: { path: "Lease/LeaseLeases", request: leaseLeasesRequest, answer: leaseLeasesResponse },
  lease: { path: "Lease/LeaseTimeToLive", request: leaseTimeToLiveRequest, answer: leaseTimeToLiveResponse },
} as const;

/** Yields the file that `etcdctl snapshot save` would write, in pieces. */
export async function* snapshotOf(source: EtcdSource): AsyncGenerator<Buffer, void, void> {
  const client = new EtcdClient(source);
  try {
    await client.signIn();
    for await (const { blob } of client.answers(methods.snapshot, {})) yield Buffer.from(blob);
  } finally {
    client.close();
  }
}

export async function presentRevision(source: EtcdSource): Promise<number> {
  const client = new EtcdClient(source);
  try {
    await client.signIn();
    return await revisionOf(client);
  } finally {
    client.close();
  }
}

export interface FollowOptions {
  readonly source: EtcdSource;
  /** The revision of the snapshot that was already sent. */
  readonly revision: number;
  readonly leases: ReadonlySet<bigint>;
  /** Whether all writers have stopped, so that etcd's present revision is the last one. */
  readonly isOver: () => boolean;
}

const TICK_MS = 100;
/** Maximum time between flushes, because the members abort a restore whose client is idle for a minute. */
const KEEPALIVE_MS = 20_000;

/**
 * Yields every change after the snapshot, until writers have stopped and no change is missing. An empty part asks for a
 * flush. Rejects with `refused` if etcd has compacted changes that are still needed.
 */
export async function* changesAfter(followed: FollowOptions): AsyncGenerator<Draft<BackupPart>, void, void> {
  const client = new EtcdClient(followed.source);
  try {
    await client.signIn();
    const revision = yield* watchChanges(client, followed);
    yield { leases: await newLeases(client, followed.leases), totals: { revision } };
  } finally {
    client.close();
  }
}

/** Yields the changes until `isOver` and etcd's revision at that time is reached. Returns the last revision. */
export async function* watchChanges(
  client: Pick<EtcdClient, "answers" | "answer" | "signIn">,
  { revision: from, isOver }: Pick<FollowOptions, "revision" | "isOver">,
  keepaliveMs = KEEPALIVE_MS,
): AsyncGenerator<Draft<BackupPart>, number, void> {
  const next = openWatch(client, from + 1);
  let last: RevisionPosition = { modRevision: from, sub: 0 };
  let lastFlush = { revision: from, atMs: performance.now() };
  let finalRevision = Number.POSITIVE_INFINITY;
  // etcd may split one revision over several responses ("fragments"). Never stop between them.
  let isInFragment = false;
  while (last.modRevision < finalRevision || isInFragment) {
    if (finalRevision === Number.POSITIVE_INFINITY && isOver()) {
      await client.signIn();
      finalRevision = await revisionOf(client);
    }
    const answer = await next();
    for (const each of answer?.events ?? []) {
      const version = versionOf(each, last);
      yield { versions: [version] };
      last = version;
    }
    if (answer !== undefined) isInFragment = answer.fragment;
    // Flush when the watch falls idle with unsent changes, and at the latest after `keepaliveMs`.
    const isIdle = answer === undefined && last.modRevision > lastFlush.revision;
    if (!isIdle && performance.now() - lastFlush.atMs < keepaliveMs) continue;
    yield {};
    lastFlush = { revision: last.modRevision, atMs: performance.now() };
  }
  return last.modRevision;
}

type WatchResponse = ReturnType<typeof watchResponse.decode>;

/** Watches all keys. The returned function resolves with the next response, or undefined after `TICK_MS`. */
function openWatch(
  client: Pick<EtcdClient, "answers">,
  startRevision: number,
): () => Promise<WatchResponse | undefined> {
  const createRequest = { key: "\0", rangeEnd: "\0", startRevision, fragment: true };
  const answers = client.answers(methods.watch, { createRequest });
  let waiting: Promise<IteratorResult<WatchResponse, void>> | undefined;
  return async () => {
    waiting ??= answers.next();
    // The last promise is never awaited, so its error must not go unhandled.
    waiting.catch(() => undefined);
    const answer = await withTimeout(waiting, TICK_MS);
    if (answer === undefined) return undefined;
    waiting = undefined;
    if (answer.done === true) throw new WhitewaterError("refused", "etcd has ended the watch.");
    const { canceled, cancelReason, compactRevision } = answer.value;
    if (!canceled && compactRevision === 0) return answer.value;
    throw new WhitewaterError("refused", `etcd has ended the watch: ${cancelReason || "compacted"}. Begin anew.`);
  };
}

const PUT_EVENT = 0;
type RevisionPosition = Pick<VersionRow, "modRevision" | "sub">;

/** Converts a watch event. etcd sends a revision's changes in order, so counting them gives the sub-revision. */
function versionOf({ type, kv }: ReturnType<typeof event.decode>, last: RevisionPosition): VersionRow {
  if (kv === undefined) throw new WhitewaterError("refused", "etcd reported a change without its key.");
  const sub = kv.modRevision === last.modRevision ? last.sub + 1 : 0;
  if (type === PUT_EVENT) return { ...kv, sub };
  // A deletion is stored as a tombstone: version 0, no value.
  return { ...kv, createRevision: 0, version: 0, value: Buffer.alloc(0), lease: 0n, sub };
}

async function revisionOf(client: Pick<EtcdClient, "answer">): Promise<number> {
  const { header } = await client.answer(methods.range, { key: "\0", rangeEnd: "\0", limit: 1, keysOnly: true });
  return header?.revision ?? 0;
}

async function newLeases(client: EtcdClient, known: ReadonlySet<bigint>): Promise<Draft<LeaseRow>[]> {
  const found: Draft<LeaseRow>[] = [];
  for (const { id } of (await client.answer(methods.leases, {})).leases) {
    if (known.has(id)) continue;
    const { grantedTtl } = await client.answer(methods.lease, { id });
    if (grantedTtl > 0) found.push({ id, ttl: grantedTtl });
  }
  return found;
}

/** Resolves with undefined if `promise` takes longer. It can still be awaited afterwards. */
async function withTimeout<T>(promise: Promise<T>, ms: number): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), ms);
  });
  return Promise.race([promise, late]).finally(() => clearTimeout(timer));
}
