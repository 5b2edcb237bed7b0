/** Wraps the key-value service with one caller's permission checks. */

import type { AuthInfo } from "../accounts/access.ts";
import { checkDelete, checkPut, checkRange, checkTxn, isReadOnly } from "../kv/checks.ts";
import type { Kv, WatchOptions } from "../kv/types.ts";
import { deleteRangeRequest, putRequest, rangeRequest, type TxnRequest, txnRequest } from "../proto/kv.ts";
import type { Draft, Message } from "../proto/message.ts";
import {
  authorizeDelete,
  authorizeLease,
  authorizePut,
  authorizeRange,
  authorizeTxn,
  type PermissionCheck,
  requireRoot,
  requireUser,
} from "../store/permission-checks.ts";
import { type CallerGuard, rethrow } from "./guard.ts";
import type { GuardedWatches } from "./watches.ts";

/** Maximum number of attempts for a write, if permissions change between its proposal and its application. */
const MAX_ATTEMPTS = 10;

/** Validates the request before authorizing it. As in etcd, any caller is told why a request is invalid. */
const checkRequest = <T>(check: (request: T) => void, authorize: PermissionCheck<T>): PermissionCheck<T> =>
  function* (access, leases, request) {
    check(request);
    yield* authorize(access, leases, request);
  };
const rangeCheck = checkRequest(checkRange, authorizeRange);
const putCheck = checkRequest(checkPut, authorizePut);
const deleteCheck = checkRequest(checkDelete, authorizeDelete);
const txnCheck: PermissionCheck<TxnRequest> = function* (access, leases, request) {
  yield* checkTxn(request);
  yield* authorizeTxn(access, leases, request);
};

export function callerKv(kv: Kv, guard: CallerGuard, watches: GuardedWatches): Kv {
  const { store } = guard;

  /** Authorizes before the read, to waste no work, and again after it if permissions have changed meanwhile. */
  async function read<Q, A>(
    authorize: PermissionCheck<Q>,
    request: Q,
    run: () => Promise<A>,
    signal?: AbortSignal,
  ): Promise<A> {
    if (store.accounts.isEnabled) await guard.checkPermission(authorize, request, signal);
    const { permissions } = store.accounts;
    const answer = await run();
    if (store.accounts.permissions !== permissions) await guard.checkPermission(authorize, request, signal);
    return answer;
  }

  /** The final check happens when the write is applied. Checking here too keeps refused writes out of the log. */
  async function write<Q, A>(
    authorize: PermissionCheck<Q>,
    request: Q,
    run: (authInfo?: AuthInfo) => Promise<A>,
    signal?: AbortSignal,
  ) {
    if (!store.accounts.isEnabled) return run();
    for (let attempt = 1; ; attempt++) {
      await guard.checkPermission(authorize, request, signal);
      try {
        return await run(guard.authInfo);
      } catch (error) {
        if (attempt === MAX_ATTEMPTS || !guard.shouldRetry(error)) throw error;
      }
    }
  }

  function checkWatch({ key, rangeEnd }: Pick<WatchOptions, "key" | "rangeEnd">): void {
    kv.checkWatch({ key, rangeEnd });
    try {
      guard.access.read(key, rangeEnd);
    } catch (error) {
      rethrow(error);
    }
  }

  return {
    ...kv,
    range(draft, signal, received) {
      const { request, encoded } = completeRequest(rangeRequest, draft, received);
      return read(rangeCheck, request, () => kv.range(request, signal, encoded), signal);
    },
    rangePart: (request, signal) => read(rangeCheck, request, () => kv.rangePart(request, signal), signal),
    put(draft, signal, received) {
      const { request, encoded } = completeRequest(putRequest, draft, received);
      return write(putCheck, request, (authInfo) => kv.put(request, signal, encoded, authInfo), signal);
    },
    deleteRange(draft, signal, received) {
      const { request, encoded } = completeRequest(deleteRangeRequest, draft, received);
      return write(deleteCheck, request, (authInfo) => kv.deleteRange(request, signal, encoded, authInfo), signal);
    },
    txn(draft, signal, received) {
      const { request, encoded } = completeRequest(txnRequest, draft, received);
      if (isReadOnly(request)) return read(txnCheck, request, () => kv.txn(request, signal, encoded), signal);
      return write(txnCheck, request, (authInfo) => kv.txn(request, signal, encoded, authInfo), signal);
    },
    leaseGrant: (request, signal) =>
      write(requireUser, request, (authInfo) => kv.leaseGrant(request, signal, authInfo), signal),
    leaseRevoke: (id, signal) =>
      write(authorizeLease("write"), { id }, (authInfo) => kv.leaseRevoke(id, signal, authInfo), signal),
    leaseKeepAlive: (id, signal) => read(authorizeLease("write"), { id }, () => kv.leaseKeepAlive(id, signal), signal),
    leaseTimeToLive: (id, withKeys, signal) =>
      read(
        withKeys ? authorizeLease("read") : requireUser,
        { id },
        () => kv.leaseTimeToLive(id, withKeys, signal),
        signal,
      ),
    leases(signal) {
      const authorizeAllLeases: PermissionCheck<undefined> = function* (access, leases) {
        access.requireSignedIn();
        for (const { id } of store.leases()) {
          yield* authorizeLease("read")(access, leases, { id });
          yield 1;
        }
      };
      return read(authorizeAllLeases, undefined, () => kv.leases(signal), signal);
    },
    checkWatch,
    watch(options, sink) {
      checkWatch(options);
      return watches.add(options, sink, guard, kv.watch);
    },
    async setAlarm(alarm, isActive, signal) {
      await guard.checkPermission(requireRoot, alarm, signal);
      return kv.setAlarm(alarm, isActive, signal);
    },
  };
}

/** Returns the request with every field filled in, and its encoding, so that it is encoded only once. */
function completeRequest<T>(
  type: Message<T>,
  draft: Draft<NoInfer<T>>,
  received?: Uint8Array,
): { request: T; encoded: Uint8Array } {
  if (received !== undefined) return { request: draft as T, encoded: received };
  const encoded = type.encode(draft);
  return { request: type.decode(encoded), encoded };
}
