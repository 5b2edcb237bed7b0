/**
 * Names hold all that planning needs, so it takes few requests and no key. Parsers return undefined for a foreign name.
 *
 * @format backups: The objects below `SYSTEM/STORE/`
 * - `catalogue/`: the manifests of base backups, the store's owner and parents, and marker objects. The markers' names
 *   record spans (runs of segments), gaps, sets of shards, lost objects, trial restores and mismatches.
 * - `bases/BASE/FILE`: a store's snapshot, or the files of a chain's backup folder.
 * - `log/SPAN/SEGMENT`, `log/SPAN/merged/SEGMENT`, `events/EVENTS`, `digests/DIGEST` and `blocks/RANGE`.
 * @since 0.3.0: the empty `*.hole`, `*.lost` and `*.trial` in `catalogue/`, and the folder `merged/`. Each segment in
 * `merged/` duplicates consecutive segments of its span. Release 0.2.0 ignores all these.
 * @since 0.5.0: a `*.span` has the `lineage` of its log, as JSON in format 1. Older releases read only the object's
 * name, and write empty `*.span` objects.
 * @since 0.5.0: the empty `*.mismatch` in `catalogue/`. Older releases ignore it, so they offer restore points whose
 * data is known to be wrong.
 */
import assert from "node:assert/strict";
import type { Position } from "../source.ts";

export interface BaseName {
  readonly shard: number;
  readonly timeline: string;
  /** On the agent's clock. */
  readonly startedAtMs: number;
  readonly id: string;
}

export interface SpanId {
  /** Random, so that no two processes ever write into one span. */
  readonly writer: string;
  readonly number: number;
}

/** Consecutive segments of one writer, whose entries all have one epoch. */
export interface Span extends SpanId {
  readonly shard: number;
  readonly timeline: string;
  readonly epoch: number;
  /** Where the log stood before it, and up to which time it was complete. */
  readonly after: Position;
  readonly fromMs: number;
  /** It continues the first `segments` of this span. */
  readonly parent: (SpanId & { readonly segments: number }) | undefined;
}

export interface SegmentName {
  readonly number: number;
  readonly afterIndex: number;
  /** Equals `afterIndex` in a heartbeat, which only advances `untilMs`. */
  readonly lastIndex: number;
  /** The log up to here has all that was acknowledged by this time. It never decreases. */
  readonly untilMs: number;
  /** The time of the newest write up to here, or 0. */
  readonly writtenMs: number;
}

/** These shards existed at `timeMs`. The set before it was last seen at `sinceMs`. */
export interface ShardSet {
  readonly timeMs: number;
  readonly sinceMs: number;
  readonly shards: readonly number[];
}

/** Why a timeline ended: the members' log did not continue it, or the clock went back. */
export interface Gap {
  readonly shard: number;
  readonly timeline: string;
  readonly timeMs: number;
  readonly cause: "log" | "clock";
}

/** The entries after `afterIndex` up to `lastIndex` are missing from a span, whose log is whole up to `fromMs`. */
export interface Hole extends SpanId {
  readonly afterIndex: number;
  readonly lastIndex: number;
  readonly fromMs: number;
}

export interface DigestName {
  readonly shard: number;
  readonly timeline: string;
  readonly timeMs: number;
  readonly id: string;
}

/** A replay has differed from the store. That concerns the base backup that it began with, and those before it. */
export interface Mismatch {
  readonly shard: number;
  readonly timeline: string;
  readonly baseStartedAtMs: number;
  /** Up to this time, the replay is known to be right. */
  readonly fromMs: number;
  /** When it was found. */
  readonly atMs: number;
}

/** The outcome of a trial restore. */
export interface Trial {
  readonly atMs: number;
  readonly outcome: "passed" | "failed";
}

/** Names a record of the store's owner, or of a parent. */
export interface RecordName {
  readonly atMs: number;
  readonly id: string;
}

export const HAS_DATA = "has-data";
export const STORE_ID = /^[A-Za-z0-9][A-Za-z0-9-]{0,127}$/;
export const FILE_NAME = /^[A-Za-z0-9][\w.-]{0,199}$/;

const NUMBER = "(\\d{1,16})";
const TIME = "(\\d{13,15})";
const ID = "([0-9a-f]{12})";
const OWNER = "shard-(\\d{1,5})\\.(\\d{4,9}-[0-9a-f]{12})";
const fields = (...parts: string[]) => new RegExp(`^${parts.join("\\.")}$`);
const basePattern = fields(OWNER, TIME, ID);
const spanPattern = fields(
  OWNER,
  `${NUMBER}-${NUMBER}`,
  NUMBER,
  TIME,
  `${ID}-${NUMBER}`,
  `(?:first|${ID}-${NUMBER}-${NUMBER})`,
);
const segmentPattern = fields(NUMBER, `${NUMBER}-${NUMBER}`, TIME, TIME, "log");
const gapPattern = fields(OWNER, TIME, "(log|clock)");
const holePattern = fields(`${ID}-${NUMBER}`, `${NUMBER}-${NUMBER}`, TIME);
const digestPattern = fields(TIME, OWNER, ID, "digest");
const mismatchPattern = fields(OWNER, TIME, TIME, TIME);
const trialPattern = fields(TIME, "(passed|failed)");
const recordPattern = fields(TIME, ID);
const shardSetPattern = fields(TIME, TIME, "(\\d{1,5}-\\d{1,5}(?:_\\d{1,5}-\\d{1,5})*)");

function pad(value: number, digits: number): string {
  assert(Number.isSafeInteger(value) && value >= 0, `a name with ${value} could not be read back`);
  return String(value).padStart(digits, "0");
}

const time = (ms: number) => pad(ms, 13);
const owner = ({ shard, timeline }: Pick<Span, "shard" | "timeline">) => `shard-${shard}.${timeline}`;

export const storeRoot = (system: string, store: string): string => `${system}/${store}/`;
export const catalogueFolder = (root: string): string => `${root}catalogue/`;
export const manifestKey = (root: string, base: BaseName): string => `${catalogueFolder(root)}${baseName(base)}.base`;
export const baseFolder = (root: string, base: BaseName): string => `${root}bases/${baseName(base)}/`;
export const spanKey = (root: string, span: Span): string => `${catalogueFolder(root)}${spanName(span)}.span`;
export const spanFolder = (root: string, span: Span): string => `${root}log/${spanName(span)}/`;
export const mergedFolder = (root: string, span: Span): string => `${spanFolder(root, span)}merged/`;
export const spanId = ({ writer, number }: SpanId): string => `${writer}-${number}`;
export const eventsFolder = (root: string): string => `${root}events/`;

export const eventsKey = (root: string, span: Span, segment: SegmentName): string =>
  `${eventsFolder(root)}${time(segment.untilMs)}.${owner(span)}.${spanId(span)}-${segment.number}.json`;

export const digestsFolder = (root: string): string => `${root}digests/`;

export const digestKey = (root: string, digest: DigestName): string =>
  `${digestsFolder(root)}${time(digest.timeMs)}.${owner(digest)}.${digest.id}.digest`;

export const mismatchKey = (root: string, { baseStartedAtMs, fromMs, atMs, ...of }: Mismatch): string =>
  `${catalogueFolder(root)}${owner(of)}.${time(baseStartedAtMs)}.${time(fromMs)}.${time(atMs)}.mismatch`;

export const gapKey = (root: string, gap: Gap): string =>
  `${catalogueFolder(root)}${owner(gap)}.${time(gap.timeMs)}.${gap.cause}.gap`;

export const holeKey = (root: string, hole: Hole): string =>
  `${catalogueFolder(root)}${spanId(hole)}.${hole.afterIndex}-${hole.lastIndex}.${time(hole.fromMs)}.hole`;

/** Says that a file of the base backup is missing. */
export const lostKey = (root: string, base: BaseName): string => `${catalogueFolder(root)}${baseName(base)}.lost`;

export const trialKey = (root: string, { atMs, outcome }: Trial): string =>
  `${catalogueFolder(root)}${time(atMs)}.${outcome}.trial`;

export const recordName = ({ atMs, id }: RecordName): string => `${time(atMs)}.${id}`;

export const recordKey = (root: string, kind: "owner" | "parent" | "restored", name: RecordName): string =>
  `${catalogueFolder(root)}${recordName(name)}.${kind}`;

/** A fork is named after the id on the members' disks, which it shares with the store that it has left. */
export const forkName = (diskId: string, fingerprint: string): string => `${diskId}-fork-${fingerprint.slice(0, 8)}`;
export const diskIdOf = (store: string): string => store.replace(/-fork-[0-9a-f]{8}$/, "");

/** The number is for people. The id keeps apart the timelines that two agents begin at once. */
export const nextTimeline = (previous: string | undefined, id: string): string =>
  `${pad(Number.parseInt(previous ?? "0", 10) + 1, 4)}-${id}`;

const baseName = (base: BaseName) => `${owner(base)}.${time(base.startedAtMs)}.${base.id}`;

function spanName(span: Span): string {
  const parent = span.parent ? `${spanId(span.parent)}-${span.parent.segments}` : "first";
  const after = `${pad(span.after.index, 12)}-${span.after.epoch}`;
  return [owner(span), after, span.epoch, time(span.fromMs), spanId(span), parent].join(".");
}

export const segmentName = ({ number, afterIndex, lastIndex, untilMs, writtenMs }: SegmentName): string =>
  `${pad(number, 3)}.${afterIndex}-${lastIndex}.${time(untilMs)}.${time(writtenMs)}.log`;

export function shardSetKey(root: string, { timeMs, sinceMs, shards }: ShardSet): string {
  const firsts = shards.filter((shard, at) => shards[at - 1] !== shard - 1);
  const lasts = shards.filter((shard, at) => shards[at + 1] !== shard + 1);
  const runs = firsts.map((first, at) => `${first}-${lasts[at]}`);
  return `${catalogueFolder(root)}${time(timeMs)}.${time(sinceMs)}.${runs.join("_")}.shards`;
}

export function parseBaseName(name: string): BaseName | undefined {
  const [, shard, timeline, startedAtMs, id] = basePattern.exec(name) ?? [];
  return timeline && id ? { shard: Number(shard), timeline, startedAtMs: Number(startedAtMs), id } : undefined;
}

export function parseSpan(name: string): Span | undefined {
  const [, shard, timeline, index, afterEpoch, epoch, fromMs, writer, number, parent, parentNumber, segments] =
    spanPattern.exec(name) ?? [];
  if (!timeline || !writer) return undefined;
  return {
    shard: Number(shard),
    timeline,
    writer,
    number: Number(number),
    epoch: Number(epoch),
    after: { epoch: Number(afterEpoch), index: Number(index) },
    fromMs: Number(fromMs),
    parent: parent ? { writer: parent, number: Number(parentNumber), segments: Number(segments) } : undefined,
  };
}

export function parseSegmentName(name: string): SegmentName | undefined {
  const match = segmentPattern.exec(name);
  const [, number = 0, afterIndex = 0, lastIndex = 0, untilMs = 0, writtenMs = 0] = match?.map(Number) ?? [];
  return match && afterIndex <= lastIndex ? { number, afterIndex, lastIndex, untilMs, writtenMs } : undefined;
}

export function parseGap(name: string): Gap | undefined {
  const [, shard, timeline, timeMs, cause] = gapPattern.exec(name) ?? [];
  return timeline
    ? { shard: Number(shard), timeline, timeMs: Number(timeMs), cause: cause as Gap["cause"] }
    : undefined;
}

export function parseHole(name: string): Hole | undefined {
  const [, writer, ...numbers] = holePattern.exec(name) ?? [];
  const [number = 0, afterIndex = 0, lastIndex = 0, fromMs = 0] = numbers.map(Number);
  return writer ? { writer, number, afterIndex, lastIndex, fromMs } : undefined;
}

export function parseDigestName(name: string): DigestName | undefined {
  const [, timeMs, shard, timeline, id] = digestPattern.exec(name) ?? [];
  return timeline && id ? { shard: Number(shard), timeline, timeMs: Number(timeMs), id } : undefined;
}

export function parseMismatch(name: string): Mismatch | undefined {
  const [, shard, timeline, ...times] = mismatchPattern.exec(name) ?? [];
  const [baseStartedAtMs = 0, fromMs = 0, atMs = 0] = times.map(Number);
  return timeline ? { shard: Number(shard), timeline, baseStartedAtMs, fromMs, atMs } : undefined;
}

export function parseTrial(name: string): Trial | undefined {
  const [, atMs, outcome] = trialPattern.exec(name) ?? [];
  return outcome ? { atMs: Number(atMs), outcome: outcome as Trial["outcome"] } : undefined;
}

export function parseRecordName(name: string): RecordName | undefined {
  const [, atMs, id] = recordPattern.exec(name) ?? [];
  return id ? { atMs: Number(atMs), id } : undefined;
}

export function parseShardSet(name: string): ShardSet | undefined {
  const [, timeMs, sinceMs, runs] = shardSetPattern.exec(name) ?? [];
  const shards = runs?.split("_").flatMap((run) => {
    const [first = 0, last = 0] = run.split("-").map(Number);
    return Array.from({ length: last - first + 1 }, (_, offset) => first + offset);
  });
  return shards && { timeMs: Number(timeMs), sinceMs: Number(sinceMs), shards };
}
