/**
 * The queue that etcd's locks and elections share. Each participant creates a key below the queue's name, attached to a
 * lease. The one with the oldest key has the lock, or leads.
 */
import type { WhitewaterError } from "../../errors.ts";
import { prefixEnd } from "../../kv/keys.ts";
import type { KeyValue, Kv, WatchEvent } from "../../kv/types.ts";
import { compareTargets, sortOrders, sortTargets } from "../../proto/kv.ts";
import { refuse } from "../../refusals.ts";

export interface QueueEntry {
  readonly key: string;
  /** The revision at which the key was created. Participants ahead have a lower one. */
  readonly revision: number;
  readonly lease: bigint;
  /** The store's revision when the participant joined. */
  readonly header: { readonly revision: number };
}

/** Lifetime of the lease that is created for a participant without one, as in etcd. */
const LEASE_SECONDS = 60;

const CREATE_REVISION_TARGET = compareTargets.indexOf("create");
const oldestFirst = { sortTarget: sortTargets.indexOf("create"), sortOrder: sortOrders.indexOf("ascend"), limit: 1 };
const newestFirst = { ...oldestFirst, sortOrder: sortOrders.indexOf("descend") };

export const prefixOf = (name: string): string => `${name}/`;
const prefixRange = (prefix: string) => ({ key: prefix, rangeEnd: prefixEnd(prefix) });

/** Joins the queue. A participant that is already in it with the same lease keeps its place. */
export async function joinQueue(
  kv: Kv,
  name: string,
  leaseId: bigint,
  value: Uint8Array,
): Promise<QueueEntry & { existing?: KeyValue }> {
  const lease = leaseId === 0n ? (await kv.leaseGrant({ ttl: LEASE_SECONDS })).id : leaseId;
  const key = `${prefixOf(name)}${lease.toString(16)}`;
  const { header, succeeded, responses } = await kv.txn({
    compare: [{ key, target: CREATE_REVISION_TARGET, createRevision: 0 }],
    success: [{ requestPut: { key, value, lease } }],
    failure: [{ requestRange: { key } }],
  });
  const existing = succeeded ? undefined : responses[0]?.responseRange?.kvs[0];
  return { key, lease, header, revision: existing?.createRevision ?? header.revision, ...(existing && { existing }) };
}

/**
 * Resolves with a revision at which the entry was the oldest. If the caller stops waiting, it leaves the queue.
 * Rejects with `session-expired` if the entry is gone by then, because its lease ended or its key was deleted.
 */
export async function waitUntilFirst(
  kv: Kv,
  name: string,
  { key, revision, lease }: QueueEntry,
  signal: AbortSignal,
): Promise<number> {
  const olderKeys = { ...prefixRange(prefixOf(name)), ...newestFirst, maxCreateRevision: revision - 1 };
  try {
    for (;;) {
      const { kvs, header } = await kv.range(olderKeys, signal);
      const predecessor = kvs[0];
      if (predecessor === undefined) break;
      await waitForEvent(kv, predecessor.key, "", header.revision + 1, signal, ({ type }) => type === "delete");
    }
  } catch (error) {
    // If this fails, the key disappears with its lease.
    await changeIfOwner(kv, { key, rev: revision, lease }).catch(() => undefined);
    throw error;
  }
  const { kvs, header } = await kv.range({ key }, signal);
  // A key that was created again stands at the end of the queue.
  if (kvs[0]?.createRevision !== revision) throw refuse("session-expired");
  return header.revision;
}

/** Returns the first key in the queue. */
export async function firstInQueue(kv: Kv, name: string, signal?: AbortSignal) {
  const { kvs, header } = await kv.range({ ...prefixRange(prefixOf(name)), ...oldestFirst }, signal);
  return { holder: kvs[0], header };
}

/** Puts `value`, or without one deletes the key, provided that the key is still the one created at `rev`. */
export async function changeIfOwner(
  kv: Kv,
  { key, rev, lease }: { readonly key: string; readonly rev: number; readonly lease: bigint },
  value?: Uint8Array,
) {
  const op = value === undefined ? { requestDeleteRange: { key } } : { requestPut: { key, value, lease } };
  return kv.txn({ compare: [{ key, target: CREATE_REVISION_TARGET, createRevision: rev }], success: [op] });
}

/** Resolves with the first event from `startRevision` on for which `isWanted` returns true. */
export function waitForEvent(
  kv: Kv,
  key: string,
  rangeEnd: string,
  startRevision: number,
  signal: AbortSignal,
  isWanted: (event: WatchEvent) => boolean,
): Promise<WatchEvent> {
  return new Promise((resolve, reject) => {
    const stop = (): void => {
      watcher.cancel();
      signal.removeEventListener("abort", abort);
    };
    const fail = (error: WhitewaterError): void => {
      stop();
      reject(error);
    };
    const abort = (): void => fail(refuse("canceled"));
    const watcher = kv.watch(
      { key, rangeEnd, startRevision },
      {
        events(events) {
          const found = events.find(isWanted);
          if (found !== undefined) {
            stop();
            resolve(found);
          }
          return true;
        },
        compacted: () => fail(refuse("compacted")),
        refused: fail,
      },
    );
    signal.addEventListener("abort", abort);
    if (signal.aborted) abort();
  });
}
