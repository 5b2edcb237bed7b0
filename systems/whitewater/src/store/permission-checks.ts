/**
 * Which keys a request touches, and so which rights its sender needs. The checks and their order are the same as in
 * etcd.
 */

import type { PermissionChecker } from "../accounts/access.ts";
import type { DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } from "../proto/kv.ts";
import { type Leases, spanOf } from "./leases.ts";
import { STEP_KEYS, type Steps } from "./steps.ts";

/** Throws Refused. Runs in steps, because a lease may have very many keys. */
export type PermissionCheck<T> = (access: PermissionChecker, leases: Pick<Leases, "get">, request: T) => Steps<void>;

const singleStep = <T>(check: (access: PermissionChecker, request: T) => void): PermissionCheck<T> =>
  function* (access, _, request) {
    check(access, request);
    yield 1;
  };

/** The caller must have signed in. */
export const requireUser: PermissionCheck<unknown> = singleStep((access) => access.requireSignedIn());
export const requireRoot: PermissionCheck<unknown> = singleStep((access) => access.requireRoot());
/** The caller's own user record, and the roles that the caller has. */
export const requireOwnUser: PermissionCheck<string> = singleStep((access, name) => access.requireUserOrRoot(name));
export const requireOwnRole: PermissionCheck<string> = singleStep((access, name) => access.requireRoleOrRoot(name));

export const authorizeRange: PermissionCheck<Pick<RangeRequest, "key" | "rangeEnd">> = singleStep(
  (access, { key, rangeEnd }) => access.read(key, rangeEnd),
);

export const authorizePut: PermissionCheck<PutRequest> = function* (access, leases, { key, lease, prevKv }) {
  access.write(key);
  // Without this check, callers could attach keys to a lease that they may not end, and leave those keys to its owner.
  if (lease !== 0n) yield* authorizeLease("write")(access, leases, { id: lease });
  if (prevKv) access.read(key);
};

export const authorizeDelete: PermissionCheck<DeleteRangeRequest> = singleStep((access, { key, rangeEnd, prevKv }) => {
  access.write(key, rangeEnd);
  if (prevKv) access.read(key, rangeEnd);
});

/** Checks both branches: which one is taken would reveal something about keys that the caller may not read. */
export const authorizeTxn: PermissionCheck<TxnRequest> = function* (access, leases, { compare, success, failure }) {
  for (const { key, rangeEnd } of compare) access.read(key, rangeEnd);
  for (const op of success) yield* authorizeOp(access, leases, op);
  for (const op of failure) yield* authorizeOp(access, leases, op);
};

const authorizeOp: PermissionCheck<RequestOp> = function* (access, leases, op) {
  if (op.requestRange !== undefined) yield* authorizeRange(access, leases, op.requestRange);
  if (op.requestPut !== undefined) yield* authorizePut(access, leases, op.requestPut);
  if (op.requestDeleteRange !== undefined) yield* authorizeDelete(access, leases, op.requestDeleteRange);
  if (op.requestTxn !== undefined) yield* authorizeTxn(access, leases, op.requestTxn);
};

/** Rights for all keys that are attached to the lease. */
export const authorizeLease = (kind: "read" | "write"): PermissionCheck<{ readonly id: bigint }> =>
  function* (access, leases, { id }) {
    access.requireSignedIn();
    if (access.isRoot) return;
    const keys = leases.get(id)?.keys;
    if (keys && keys.size > STEP_KEYS) {
      // They mostly share a prefix, and then a renewal need not look at each.
      const { first, last } = yield* spanOf(keys);
      if (access.allows(kind, first, `${last}\0`)) return;
    }
    let scanned = 0;
    for (const key of leases.get(id)?.keys ?? []) {
      access[kind](key);
      if (++scanned % STEP_KEYS === 0) yield STEP_KEYS;
    }
    yield scanned % STEP_KEYS;
  };
