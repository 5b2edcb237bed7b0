/**
 * Finds the leases whose keys a restore changes. etcd's locks, elections and service registries watch only their lease,
 * so such a lease must end (`kv/stale-leases.ts`). If it lost a key, its holder would go on beside the lock's next one.
 * If it got one back, its holder would keep alive a lock that it has released.
 */
import type { Keyspace } from "./keyspace.ts";
import type { State } from "./state.ts";
import { BYTES_PER_KEY, type Steps } from "./steps.ts";

/** `keysByLease` has the keys of each lease in `restored`. Changes nothing. */
export function* findStaleLeases(
  state: Pick<State, "keys" | "leases">,
  restored: Keyspace,
  keysByLease: ReadonlyMap<bigint, ReadonlySet<string>>,
): Steps<bigint[]> {
  const stale: bigint[] = [];
  for (const { id, keys } of state.leases.all()) {
    const hasSameCount = keys.size === (keysByLease.get(id)?.size ?? 0);
    if (!hasSameCount || !(yield* areUnchanged(keys, state.keys, restored))) stale.push(id);
    yield 1;
  }
  return stale;
}

function* areUnchanged(keys: Iterable<string>, present: Keyspace, restored: Keyspace): Steps<boolean> {
  for (const key of keys) {
    const before = present.get(key, present.revision);
    const after = restored.get(key, restored.revision);
    if (!before || !after || before.lease !== after.lease) return false;
    if (before.createRevision !== after.createRevision || before.modRevision !== after.modRevision) return false;
    if (!before.value.equals(after.value)) return false;
    yield 1 + before.length / BYTES_PER_KEY;
  }
  return true;
}
