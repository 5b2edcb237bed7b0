/**
 * @format backups: Manifests, events, owners and parents
 * JSON with `format`, and a `sha256` of the object's key and content. These objects are never encrypted, because the
 * agent must read them and has no private key.
 * @since 0.3.0: `*.owner` and `*.parent`, and a manifest's `facts.holds` and `facts.anchor`. Release 0.2.0 ignores
 * them, and mistakes a fork for an unrelated store.
 * @since 0.3.0: a chain's manifest may have format 2, with the field `blocks`. It names a `file` that omits the blocks
 * from `first` to `last`, and the `ranges` that contain those blocks. mojave's file also omits those blocks' seals.
 * `backups fetch` reassembles the file. Release 0.2.0 refuses such a backup, and deletes neither the backup nor its
 * ranges.
 * @since 0.4.0: an owner's `canClose`, the `certificates` of its location, and a parent's `promotion`. Older releases
 * ignore them, and mistake a promotion for a restore.
 * @since 0.4.0: the agent writes a `*.restored`, in the format of `*.parent`, for each restore in kvstore's log. The
 * object is used only if no command has recorded that restore. Older releases ignore it.
 * @since 0.5.0: an owner's `closing` and `retentionMs`. A store's manifest has an Ed25519 `signature` over its name and
 * `recipients`. Older releases ignore these fields.
 */

import { oneLine, oneLineEach } from "@coracle/base/quote";
import type { Location } from "../location.ts";
import type { BaseFacts, LogEvent } from "../source.ts";
import { RANGE_NAME } from "./block-range.ts";
import {
  type Check,
  isCount,
  isFlag,
  isLocation,
  isPosition,
  isText,
  isTime,
  listOf,
  matches,
  optional,
  shape,
} from "./checks.ts";
import { FILE_NAME } from "./names.ts";
import { checksum, checkVersion, damaged, FORMAT_VERSION, wrongChecksum } from "./objects.ts";

/** A manifest of this size names 4 TiB of blocks. */
export const MAX_RECORD_BYTES = 16 << 20;
/** Of a manifest with `blocks`. A release that took it for format 1 would restore a chain without them. */
const RANGES_FORMAT_VERSION = 2;

/** Size and checksum are those of the stored bytes, after encryption. */
export interface BaseFile {
  readonly name: string;
  readonly sizeBytes: number;
  readonly sha256: string;
}

export interface Manifest {
  readonly release: string;
  readonly hasLog: boolean;
  /** See `BackupSource.origin`. */
  readonly isOrigin: boolean;
  /** The public keys that the files are encrypted to, if any. */
  readonly recipients: readonly string[];
  /** Of `recipients`, for a standby: see succession/signed-recipients.ts. Since 0.5.0. */
  readonly signature?: { readonly signer: string; readonly value: string } | undefined;
  readonly facts: BaseFacts;
  readonly files: readonly BaseFile[];
  /** The blocks that one of the files leaves out, and the names of their ranges, oldest first. */
  readonly blocks?: {
    readonly file: string;
    readonly first: number;
    readonly last: number;
    readonly ranges: readonly string[];
  };
}

export interface EventsRecord {
  readonly shard: number;
  readonly timeline: string;
  readonly events: readonly LogEvent[];
}

export interface OwnerRecord {
  readonly location: Location;
  /** Whether this agent closes the store for any claim, and so for that of a standby of 0.4.0. Since 0.4.0. */
  readonly canClose?: boolean | undefined;
  /** Since 0.5.0. */
  readonly closing?: Closing | undefined;
  /** For a standby, which takes it over. Since 0.5.0. */
  readonly retentionMs?: number | undefined;
}

/** For which claims a store closes: those that a key of its backups has signed, any, or none. */
export type Closing = "signed" | "any" | "off";

export type PromotionKind = "failover" | "planned" | "rehearsal";

/** Where a store's data has come from. */
export interface ParentRecord {
  /**
   * - `copy`: the members have the parent's disks, and run elsewhere or beside it.
   * - `behind`: they run in its place, but lack some of what it has archived.
   * - `restore`: an operator has restored it.
   */
  readonly reason: "copy" | "behind" | "restore";
  /** Absent after a restore from outside an archive. */
  readonly store?: string | undefined;
  /** The parent's last moment that is known to belong to this history, or 0. */
  readonly untilMs: number;
  /** Set if only this shard was restored. */
  readonly shard?: number | undefined;
  /** Set if the restore was the promotion of a standby. Since 0.4.0. */
  readonly promotion?: PromotionKind | undefined;
}

const isManifest = shape({
  release: isText,
  hasLog: isFlag,
  isOrigin: isFlag,
  recipients: listOf(isText),
  signature: optional(shape({ signer: matches(/^[\w-]{43}$/), value: matches(/^[\w-]{86}$/) })),
  facts: shape({
    position: isPosition,
    timeMs: isTime,
    digest: isText,
    summary: isText,
    isEmpty: optional(isFlag),
    holds: optional(listOf(isText)),
    anchor: optional(shape({ height: isCount, hash: isText })),
  }),
  files: listOf(shape({ name: matches(FILE_NAME), sizeBytes: isCount, sha256: matches(/^[0-9a-f]{64}$/) })),
  blocks: optional(shape({ file: isText, first: isCount, last: isCount, ranges: listOf(matches(RANGE_NAME)) })),
});

const isEventsRecord = shape({
  shard: isCount,
  timeline: isText,
  events: listOf(shape({ index: isCount, timeMs: isTime, text: isText })),
});

const isOwnerRecord = shape({
  location: isLocation,
  canClose: optional(isFlag),
  closing: optional(isText),
  retentionMs: optional(isTime),
});

const isParentRecord = shape({
  reason: matches(/^(copy|behind|restore)$/),
  store: optional(isText),
  untilMs: isTime,
  shard: optional(isCount),
  promotion: optional(matches(/^(failover|planned|rehearsal)$/)),
});

export function encodeRecord(key: string, record: object): Buffer {
  const content = { format: "blocks" in record ? RANGES_FORMAT_VERSION : FORMAT_VERSION, ...record };
  return Buffer.from(JSON.stringify({ ...content, sha256: checksumOf(key, content) }));
}

/** Whoever may write to the destination chooses the phrases that listings show, so each is made one line. */
export function decodeManifest(key: string, bytes: Buffer): Manifest {
  const manifest = decodeRecord(key, bytes, isManifest) as Manifest;
  const { release, facts } = manifest;
  return { ...manifest, release: oneLine(release), facts: { ...facts, summary: oneLine(facts.summary) } };
}

export const decodeEvents = (key: string, bytes: Buffer) =>
  oneLineEach(decodeRecord(key, bytes, isEventsRecord)) as EventsRecord;
export const decodeOwner = (key: string, bytes: Buffer) =>
  oneLineEach(decodeRecord(key, bytes, isOwnerRecord)) as OwnerRecord;
export const decodeParent = (key: string, bytes: Buffer) =>
  oneLineEach(decodeRecord(key, bytes, isParentRecord)) as ParentRecord;

const checksumOf = (key: string, content: object) => checksum(key, JSON.stringify(content)).toString("hex");

export function decodeRecord(key: string, bytes: Buffer, isValid: Check): unknown {
  const { sha256, ...content } = parseObject(key, bytes);
  if (sha256 !== checksumOf(key, content)) throw wrongChecksum(key);
  const { format, ...record } = content;
  if (format !== RANGES_FORMAT_VERSION || !("blocks" in record)) checkVersion(key, format);
  if (!isValid(record)) throw damaged(key, "a field is missing or invalid");
  return record;
}

export function parseObject(key: string, bytes: Buffer): Record<string, unknown> {
  try {
    return { ...JSON.parse(bytes.toString()) };
  } catch {
    throw damaged(key, "it is not complete JSON");
  }
}
