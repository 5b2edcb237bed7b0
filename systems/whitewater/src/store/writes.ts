/**
 * Put, DeleteRange and Txn. All checks come before the first change, so a failed request has changed nothing.
 * Generators yield their cost, counted in keys, so that long work can be spread over event-loop turns.
 */

import type { DeleteRangeRequest, KeyValue, PutRequest, RequestOp, TxnRequest } from "../proto/kv.ts";
import { Refused } from "../refused.ts";
import type { RowAllowance } from "./allowance.ts";
import { comparisonHolds } from "./compare.ts";
import type { Keyspace } from "./keyspace.ts";
import { checkRevision, range } from "./range.ts";
import type { DeleteRangeResult, OpResult, PutResult, TxnResult } from "./results.ts";
import { putKey, removeKey, type State } from "./state.ts";
import { BYTES_PER_KEY, STEP_KEYS, type Steps } from "./steps.ts";
import { type KeyVersion, toKeyValue } from "./version.ts";

export function checkPut(state: State, request: PutRequest): void {
  checkLease(state, request);
  checkPrevious(state, request);
}

function checkLease(state: State, { lease }: PutRequest): void {
  if (lease !== 0n && state.leases.get(lease) === undefined) throw new Refused("lease-not-found");
}

function checkPrevious({ keys }: State, { key, ignoreValue, ignoreLease }: PutRequest): void {
  if ((ignoreValue || ignoreLease) && keys.get(key, keys.revision) === undefined) throw new Refused("key-not-found");
}

export function put(state: State, request: PutRequest): PutResult {
  const { keys } = state;
  const { prevKv: wantsPrevious, ignoreValue, ignoreLease } = request;
  const previous = wantsPrevious || ignoreValue || ignoreLease ? keys.get(request.key, keys.openRevision) : undefined;
  const value = ignoreValue && previous !== undefined ? previous.value : request.value;
  const lease = ignoreLease && previous !== undefined ? previous.lease : request.lease;
  const { modRevision } = putKey(state, request.key, value, lease);
  const header = { revision: modRevision };
  return wantsPrevious && previous !== undefined ? { header, prevKv: toKeyValue(previous) } : { header };
}

export function* deleteRange(state: State, { key, rangeEnd, prevKv }: DeleteRangeRequest): Steps<DeleteRangeResult> {
  const { keys } = state;
  const prevKvs: KeyValue[] = [];
  let deleted = 0;
  const remove = (version: KeyVersion): void => {
    removeKey(state, version);
    // Copy only the first rows: copies of very many would take more memory than the store does.
    if (prevKv) prevKvs.push(deleted < STEP_KEYS ? toKeyValue(version) : version);
    deleted++;
  };
  if (rangeEnd === "") {
    const version = keys.get(key, keys.openRevision);
    if (version !== undefined) remove(version);
  } else
    for (const { found, scanned } of keys.scan(key, rangeEnd, keys.openRevision)) {
      for (const version of found) remove(version);
      yield scanned;
    }
  return { header: { revision: keys.openRevision }, deleted, prevKvs };
}

/** The branch that each transaction takes, including nested ones. All of them are decided before anything changes. */
type Branches = ReadonlyMap<TxnRequest, boolean>;

/**
 * For a transaction that only reads, `readRevision` is the revision to read. A writing transaction sees its own
 * changes, and makes all of them even if its response exceeds `allowance`, the memory limit for responses.
 */
export function* txn(
  state: State,
  request: TxnRequest,
  allowance: RowAllowance,
  readRevision?: number,
): Steps<TxnResult> {
  const branches = new Map<TxnRequest, boolean>();
  yield* chooseBranches(state.keys, request, readRevision ?? state.keys.revision, branches);
  checkSelectedOps(state, request, branches);
  const execution = {
    state,
    branches,
    allowance,
    revisionForReads: () => readRevision ?? state.keys.openRevision,
    isTooLarge: false,
  };
  const result = yield* execute(execution, request);
  if (execution.isTooLarge) throw new Refused(readRevision === undefined ? "answer-left-out" : "answer-too-large");
  return result;
}

const chosenOps = (request: TxnRequest, branches: Branches): readonly RequestOp[] =>
  branches.get(request) === true ? request.success : request.failure;

function* chooseBranches(
  keys: Keyspace,
  request: TxnRequest,
  readRevision: number,
  branches: Map<TxnRequest, boolean>,
): Steps<void> {
  let isTrue = true;
  for (const compare of request.compare) isTrue &&= yield* comparisonHolds(keys, compare, readRevision);
  branches.set(request, isTrue);
  if (request.compare.length > 1) yield request.compare.length;
  for (const { requestTxn } of chosenOps(request, branches))
    if (requestTxn !== undefined) yield* chooseBranches(keys, requestTxn, readRevision, branches);
}

/** The operations that will be performed, with those of nested transactions in their place. */
function* selectedOps(request: TxnRequest, branches: Branches): Generator<RequestOp> {
  for (const op of chosenOps(request, branches)) {
    if (op.requestTxn === undefined) yield op;
    else yield* selectedOps(op.requestTxn, branches);
  }
}

/** Checks in etcd's order, to report the same error: a put's key before its lease, the reverse of `checkPut`. */
function checkSelectedOps(state: State, request: TxnRequest, branches: Branches): void {
  // The lowest key from which an earlier operation deletes everything.
  let deletedFrom: string | undefined;
  for (const { requestPut, requestDeleteRange: deletion } of selectedOps(request, branches)) {
    if (deletion?.rangeEnd === "\0" && (deletedFrom === undefined || deletion.key < deletedFrom))
      deletedFrom = deletion.key;
    if (requestPut === undefined) continue;
    checkPrevious(state, requestPut);
    checkLease(state, requestPut);
    checkNotDeleted(requestPut, deletedFrom);
  }
  for (const { requestRange } of selectedOps(request, branches))
    if (requestRange !== undefined) checkRevision(state.keys, requestRange.revision, state.keys.revision);
}

/**
 * Refuses a put that keeps its old value or lease if the same transaction deletes the key before. Only a deletion to
 * the last key can do that (`checkTxn` refuses all others). etcd notices it halfway, and its process ends.
 */
function checkNotDeleted({ key, ignoreValue, ignoreLease }: PutRequest, deletedFrom: string | undefined): void {
  if (!ignoreValue && !ignoreLease) return;
  if (deletedFrom !== undefined && key >= deletedFrom) throw new Refused("key-not-found");
}

interface Execution {
  readonly state: State;
  readonly branches: Branches;
  readonly revisionForReads: () => number;
  readonly allowance: RowAllowance;
  isTooLarge: boolean;
}

function* execute(execution: Execution, request: TxnRequest): Steps<TxnResult> {
  const { branches, revisionForReads } = execution;
  const responses: OpResult[] = [];
  let workInKeys = 0;
  for (const op of chosenOps(request, branches)) {
    responses.push(yield* perform(execution, op));
    workInKeys += 1 + copiedBytes(execution.state, op) / BYTES_PER_KEY;
    if (workInKeys < STEP_KEYS) continue;
    yield workInKeys;
    workInKeys = 0;
  }
  yield workInKeys;
  return { header: { revision: revisionForReads() }, succeeded: branches.get(request) === true, responses };
}

/** A put with `ignoreValue` is a short request, but copies the old value. */
const copiedBytes = ({ keys }: State, { requestPut }: RequestOp): number =>
  requestPut?.ignoreValue === true ? (keys.get(requestPut.key, keys.openRevision)?.length ?? 0) : 0;

function* perform(execution: Execution, op: RequestOp): Steps<OpResult> {
  const { state, revisionForReads } = execution;
  if (op.requestPut !== undefined) return { responsePut: put(state, op.requestPut) };
  if (op.requestDeleteRange !== undefined)
    return { responseDeleteRange: yield* deleteRange(state, op.requestDeleteRange) };
  // As in etcd, only the outermost transaction's answer contains the revision.
  if (op.requestTxn !== undefined)
    return { responseTxn: { ...(yield* execute(execution, op.requestTxn)), header: { revision: 0 } } };
  if (op.requestRange === undefined || execution.isTooLarge) return {};
  const responseRange = yield* range(state.keys, op.requestRange, revisionForReads());
  execution.isTooLarge = !execution.allowance.tryCharge(responseRange.kvs);
  return { responseRange };
}
