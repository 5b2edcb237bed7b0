/**
 * Formats and parses the "record": the Lease annotation that holds the in-sync set and the cluster's id, as JSON.
 *
 * @format all systems: The Lease's annotation `coracle.dev/in-sync` of kvstore and mojave
 * JSON with the id of the data, the epoch and the in-sync set.
 * @since 0.2.0: the fields `committed`, `losslessSince` and `finalEpoch`, used to detect outdated disks. Older releases
 * drop these fields.
 * @since 0.2.0: the annotation `coracle.dev/in-sync-min` records how many members must be in sync. Older releases
 * ignore it.
 * @since 0.5.0: the fields `histories` and `begins`, which older releases ignore.
 */

import { type History, type HistoryOrigin, isLineage } from "@coracle/base/history";
import { oneLine, quoted } from "@coracle/base/quote";
import type { LeaseRef, ObservedLease, Position, ReplicationMode } from "../types.ts";
import type { InSyncSet } from "./messages.ts";

/** What the record says about commits, in `sync` mode, so that a loss of entries shows. Earlier versions drop it. */
export interface CommitProof {
  /** This entry was committed when the record was written. */
  readonly committed?: Position | undefined;
  /** No commit of this or a later epoch was given up, by `async` mode or by an operator. */
  readonly losslessSince?: number | undefined;
  /** No write after `committed` was acknowledged up to the end of this epoch. */
  readonly finalEpoch?: number | undefined;
  /** The primary's, when it recorded `committed`. Since 0.5.0. */
  readonly histories?: readonly History[] | undefined;
  /** Set from an election until its first commit: whoever leads next begins a history of this origin. Since 0.5.0. */
  readonly begins?: HistoryOrigin | undefined;
}

export interface InSyncRecord extends InSyncSet, CommitProof {
  /** The cluster's id. Chosen once, when a cluster first starts. */
  readonly dataId: string;
}

export function formatRecord(dataId: string, mode: ReplicationMode, set: InSyncSet & CommitProof): string {
  const { epoch, version, members, isPromised, committed, losslessSince, finalEpoch, histories, begins } = set;
  return JSON.stringify({
    dataId,
    mode,
    epoch,
    version,
    members: [...members].sort(),
    ...(isPromised && { isPromised }),
    committed,
    losslessSince,
    finalEpoch,
    histories,
    begins,
  });
}

/** The annotation by which an operator gives up ("writes off") what only certain members may hold. */
export const writeOffKey = (annotation: string): string => `${annotation}-without`;

export const writtenOffIn = (observed: ObservedLease | undefined, annotation: string): readonly string[] =>
  observed?.annotations[writeOffKey(annotation)]?.split(",") ?? [];

/** Why an empty member founds no group yet. With the record's `annotation`, it also says how to end the wait. */
export function firstBootWait(silent: readonly string[], annotation?: string): string {
  const reason = `waiting for ${silent.join(", ")} to say whether they hold data`;
  if (annotation === undefined) return reason;
  return `${reason}. To start empty without them, name them in the annotation ${writeOffKey(annotation)} of the Lease; create it if there is none`;
}

export function annotateCommand(lease: LeaseRef | undefined, key: string, value: string): string {
  const namespace = lease?.namespace ? ` -n ${lease.namespace}` : "";
  return `kubectl annotate --overwrite${namespace} lease ${lease?.name ?? "NAME"} ${quoted(oneLine(`${key}=${value}`))}`;
}

/** Caches the last parsed record: it is read many times a second, and hardly ever changes. */
let cached: { readonly text: string; readonly record: InSyncRecord | undefined } = { text: "", record: undefined };

/** Undefined if the record is missing or corrupt. `candidacyWithoutRecord` then decides who leads. */
export function readRecord(record: ObservedLease | undefined, annotation: string): InSyncRecord | undefined {
  const text = record?.annotations[annotation];
  if (text === undefined) return undefined;
  if (text !== cached.text) cached = { text, record: parseRecord(text) };
  return cached.record;
}

export function parseRecord(text: string): InSyncRecord | undefined {
  try {
    const { dataId, epoch, version, members, isPromised, ...rest } = JSON.parse(text) as Record<string, unknown>;
    if (typeof dataId !== "string" || !Number.isInteger(epoch) || !Number.isInteger(version)) return undefined;
    if (!Array.isArray(members) || !members.every((member) => typeof member === "string")) return undefined;
    const set = { epoch: epoch as number, version: version as number, members };
    return {
      dataId,
      ...set,
      ...(isPromised === true && { isPromised }),
      ...parseProof(rest),
      ...parseNames(dataId, rest),
    };
  } catch {
    return undefined;
  }
}

const parseProof = ({ committed, losslessSince, finalEpoch }: CommitProof): CommitProof =>
  [committed?.epoch, committed?.index].every(Number.isInteger) ? { committed, losslessSince, finalEpoch } : {};

const parseNames = (store: string, { histories, begins }: CommitProof): CommitProof => ({
  ...(isLineage({ store, histories }) && { histories }),
  ...(typeof begins === "string" && { begins }),
});

/** Identifies a write of the Lease, ordered by (epoch, renewal). It only grows, unless the Lease is rolled back. */
export interface LeaseVersion {
  readonly epoch: number;
  readonly renewal: number;
}

export function newerVersion(a: LeaseVersion, b: LeaseVersion | undefined): LeaseVersion {
  return b === undefined || a.epoch > b.epoch || (a.epoch === b.epoch && a.renewal >= b.renewal) ? a : b;
}

export function isNewer(a: InSyncSet, b: InSyncSet | undefined): boolean {
  return b === undefined || a.epoch > b.epoch || (a.epoch === b.epoch && a.version > b.version);
}
