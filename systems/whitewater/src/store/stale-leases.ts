/**
 * Finds the leases whose keys a restore changes. etcd's locks, elections and service registries watch only their lease,
 * so such a lease must end (`kv/stale-leases.ts`). If it lost a key, its holder would go on beside the lock's next one.
 * If it got one back, its holder would keep alive a lock that it has released.
 */
import { createHash } from "node:crypto";
import type { Keyspace } from "./keyspace.ts";
import type { State } from "./state.ts";
import { BYTES_PER_KEY, type Steps } from "./steps.ts";

/** The present keys may be freed before the restored ones are loaded, so they are compared by digests. */
export function* digestLeases({ keys, leases }: Pick<State, "keys" | "leases">): Steps<ReadonlyMap<bigint, bigint>> {
  const digests = new Map<bigint, bigint>();
  for (const lease of leases.all()) digests.set(lease.id, yield* digestKeys(lease.keys, keys));
  return digests;
}

/** `before` is from `digestLeases`, and `keysByLease` has the keys of each lease in `restored`. Changes nothing. */
export function* findStaleLeases(
  before: ReadonlyMap<bigint, bigint>,
  restored: Keyspace,
  keysByLease: ReadonlyMap<bigint, ReadonlySet<string>>,
): Steps<bigint[]> {
  const stale: bigint[] = [];
  for (const [id, digest] of before)
    if (digest !== (yield* digestKeys(keysByLease.get(id) ?? [], restored))) stale.push(id);
  return stale;
}

/** A sum, so that the order of the keys does not matter. */
function* digestKeys(keys: Iterable<string>, keyspace: Keyspace): Steps<bigint> {
  let sum = 0n;
  for (const key of keys) {
    const { createRevision, modRevision, value = "" } = keyspace.get(key, keyspace.revision) ?? {};
    const hash = createHash("sha256").update(`${createRevision} ${modRevision} ${key.length} ${key}`).update(value);
    sum += BigInt(`0x${hash.digest("hex")}`);
    yield 1 + value.length / BYTES_PER_KEY;
  }
  yield 1;
  return sum;
}
