/**
 * What the witness in the cluster records of a store, and what a member does about it. Pure.
 *
 * @format all systems: The witness, the ConfigMap `NAME-witness`
 * whitewater, mezo and blockchain record their latest log index or block height here. The record is JSON under the key
 * `store`. blockchain adds a record for each node's wallets, under `keys.POD`.
 * @since 0.3.0: the ConfigMap, which older releases ignore.
 * @since 0.5.0: a chain's record has `block`. whitewater's record has `log`, with the histories and the applied index.
 * `log` is valid for only one `position`. Older releases update only `position`, leaving the new fields outdated.
 */

import { type History, isLineage, type LogCopy } from "@coracle/base/history";
import type { DiskCode } from "@coracle/base/integrity";
import { compareWithWitness, type StoreState } from "./compare.ts";

/** What a system says about one member's disk. */
export interface DiskState extends Pick<StoreState, "position" | "holds" | "log"> {
  readonly store: string;
  /** Whether the disk is as at a first start. Default: if its position is 0 and it holds nothing. */
  readonly isEmpty?: boolean | undefined;
  /** Whether the member is still replaying its log or copying a peer's. A low position then proves no loss. */
  readonly isCatchingUp?: boolean | undefined;
  /**
   * For a store with leaders: whether one has confirmed this member's log since its start, and a majority holds all that
   * this leader had. While false, the member does not write the witness. Since 0.4.0.
   */
  readonly isConfirmed?: boolean | undefined;
  /** The voters that keep an unconfirmed member from electing a leader. Since 0.4.0. */
  readonly awaits?: readonly string[] | undefined;
  /** For a chain: whether its peers may have replaced its last blocks. It then raises no position. Since 0.4.0. */
  readonly mayBeFork?: boolean | undefined;
  /**
   * For a chain, whose blocks name its history: a hash that only the same branch has at a position up to the disk's.
   * Undefined if that block is pruned. Since 0.5.0.
   */
  hashAt?(position: number): string | undefined;
  /** What this member has held since its start, and given up on purpose. */
  readonly released?: readonly string[] | undefined;
  /** The id of the record that this disk's last restore has made obsolete: see `Witness.recordId`. Since 0.5.0. */
  readonly replaces?: string | undefined;
  /** For a store that gets another id when it is restored, and can't say what that `replaces`: whether it was. */
  readonly isRestored?: boolean | undefined;
  /** For a store that keeps its id: when this disk was last restored, in milliseconds since 1970. */
  readonly restoredAtMs?: number | undefined;
}

/** Why the witness began a new record. */
export type RecordOrigin = "first-start" | "restore" | "accepted-loss" | "copy";

export interface PastRecord {
  /** Random. An operator's consent names it, and ends it, so the consent works once. */
  readonly id: string;
  readonly origin: RecordOrigin;
  /** When it began, in ISO 8601. */
  readonly since: string;
  readonly store: string;
  readonly position: number;
  readonly holds: readonly string[];
  /** The uid of the object that has the record. A copy of the object gets another. */
  readonly location: string;
}

/** Its histories have a `name`, so that a script which searches the record for `id` finds only the one of a consent. */
export interface RecordedLog extends Omit<LogCopy, "histories"> {
  readonly position: number;
  readonly histories: readonly (Omit<History, "id"> & { readonly name: string })[];
}

export interface WitnessRecord extends PastRecord {
  /** A log that had this `position`. Releases before 0.5.0 raise only the record's, which outdates this. */
  readonly log?: RecordedLog | undefined;
  /** The same for a chain; see `DiskState.hashAt`. */
  readonly block?: { readonly position: number; readonly hash: string } | undefined;
  /** The parent first, each as far as it had come, and with only those `holds` that its child began without. */
  readonly ancestors: readonly PastRecord[];
}

export type Decision =
  | { readonly kind: "continue" }
  | { readonly kind: "begin"; readonly origin: RecordOrigin }
  /** The member serves nobody. `reason` is a phrase. */
  | { readonly kind: "wait"; readonly reason: string; readonly code?: DiskCode };

const MAX_ANCESTORS = 16;
const MAX_NAMED = 3;
export const OTHER_HISTORY = "its disk has another history than the one that ran here last";

export const hasNothing = ({ position, holds = [] }: Pick<StoreState, "position" | "holds">): boolean =>
  position === 0 && holds.length === 0;

export function logIn({ log, position }: WitnessRecord): LogCopy | undefined {
  if (log?.position !== position || !Array.isArray(log.histories)) return undefined;
  const copy = { ...log, histories: log.histories.map((each) => ({ ...each, id: each?.name })) };
  return isLineage(copy) ? copy : undefined;
}

/** What a record says of how far this disk has come. */
export function progressOf(disk: DiskState): Pick<WitnessRecord, "position" | "log" | "block"> {
  const { position, log } = disk;
  const hash = disk.hashAt?.(position);
  const histories = log?.histories.map(({ id, ...rest }) => ({ name: id, ...rest })) ?? [];
  return { position, ...(log && { log: { ...log, histories, position } }), ...(hash && { block: { position, hash } }) };
}

/** Whether a chain has come as far as the record, but not by way of the recorded block. */
export function isOtherBranch(disk: DiskState, { store, position, block, ancestors }: WitnessRecord): boolean {
  if (!disk.hashAt || block?.position !== position || disk.store !== store || disk.position < position) return false;
  const hash = disk.hashAt(position);
  // A pruned block proves nothing. That matters only if there is an abandoned branch.
  return hash === undefined ? ancestors.length > 0 : hash !== block.hash;
}

export function decide(disk: DiskState, record: WitnessRecord | undefined, location: string): Decision {
  if (!record) return { kind: "begin", origin: "first-start" };
  if (disk.replaces === record.id) return { kind: "begin", origin: "restore" };
  // All disks are restored before any member starts, so only the first member finds its restore to be the newer.
  if ((disk.restoredAtMs ?? 0) > Date.parse(record.since)) return { kind: "begin", origin: "restore" };
  if (isOtherBranch(disk, record)) return { kind: "wait", ...causeOf(disk, record, []) };
  const ancestors = record.ancestors.map(({ store }) => store);
  const verdict = compareWithWitness({ ...disk, location }, { ...record, ancestors, log: logIn(record) });
  if (verdict.kind === "same" || verdict.kind === "new") return { kind: "continue" };
  if (verdict.kind === "copy" && !verdict.isBehind) return { kind: "begin", origin: "copy" };
  if (verdict.kind === "emptied" && disk.isRestored) return { kind: "begin", origin: "restore" };
  if (hasNothing(record)) return { kind: "begin", origin: "first-start" };
  return { kind: "wait", ...causeOf(disk, record, verdict.lacks) };
}

function causeOf(
  disk: DiskState,
  record: WitnessRecord,
  lacks: readonly string[],
): { reason: string; code?: DiskCode } {
  const more = lacks.length > MAX_NAMED ? ` and ${lacks.length - MAX_NAMED} more` : "";
  if (lacks.length > 0) return { reason: `its volume lacks ${lacks.slice(0, MAX_NAMED).join(", ")}${more}` };
  if (hasNothing(disk)) return { reason: `its disk is empty, but the store had reached position ${record.position}` };
  if (disk.store !== record.store)
    return {
      reason: `its disk has the store ${disk.store}, but the one that ran here is ${record.store}`,
      code: "other-store",
    };
  if (disk.position >= record.position) return { reason: OTHER_HISTORY };
  return { reason: `its disk is at position ${disk.position}, but the store had reached ${record.position}` };
}

/** `nowMs` is the wall clock. A restore that ran on a machine whose clock is ahead must not count a second time. */
export function beginRecord(
  disk: DiskState,
  parent: WitnessRecord | undefined,
  { nowMs, ...history }: Pick<PastRecord, "id" | "origin" | "location"> & { readonly nowMs: number },
): WitnessRecord {
  const { store, holds = [], restoredAtMs = 0 } = disk;
  const since = new Date(Math.max(nowMs, restoredAtMs)).toISOString();
  const begun = { ...history, since, store, ...progressOf(disk), holds };
  if (!parent) return { ...begun, ancestors: [] };
  const { ancestors, log: _log, block: _block, ...last } = parent;
  // What the new history has too need not be listed again.
  const ended = { ...last, holds: last.holds.filter((name) => !holds.includes(name)) };
  return { ...begun, ancestors: [ended, ...ancestors].slice(0, MAX_ANCESTORS) };
}

/** Undefined unless the text is a record. One that can't be read proves nothing. */
export function parseRecord(text: string | undefined): WitnessRecord | undefined {
  try {
    const record = JSON.parse(text ?? "") as WitnessRecord;
    return [record, ...record.ancestors].every(isRecord) ? record : undefined;
  } catch {
    return undefined;
  }
}

const isRecord = ({ id, since, store, position, holds, location }: PastRecord): boolean =>
  [id, since, store, location, ...holds].every((value) => typeof value === "string") && Number.isSafeInteger(position);
