/**
 * The versions and opcodes of the RDB file format. Redis and Valkey share the format up to version 11. After that, each
 * gave the same numbers its own meanings.
 *
 * So a version only selects the dialect. Both give a new encoding a new type byte or opcode, and so a later release's dump
 * is read unless it has one that is unknown here. Valkey does the same with `rdb-version-check relaxed`.
 */
import { KvStoreError } from "../errors.ts";

export type Dialect = "redis" | "valkey";

/** Valkey leaves the versions from 12 to 79 to Redis. */
const FIRST_VALKEY_VERSION = 80;
/** Its header has three digits. */
const MAX_VALKEY_VERSION = 999;
/** Of Redis 8.12 and Valkey 9.2. */
const LAST_KNOWN_VERSION = { redis: 17, valkey: 81 } as const;

/** Undefined for a version of neither. */
export const dialectOf = (version: number): Dialect | undefined =>
  version < FIRST_VALKEY_VERSION ? "redis" : version <= MAX_VALKEY_VERSION ? "valkey" : undefined;

/** A file also names its family. If that is not the version's, the meaning of its type bytes is unknown. */
export const dialectOfFile = (header: Buffer, version: number): Dialect | undefined =>
  version > FIRST_VALKEY_VERSION && header.includes("REDIS") ? undefined : dialectOf(version);

/** Whether it may have types that are unknown here. In any other version, an unknown type is damage. */
export const isLaterVersion = (version: number, dialect: Dialect): boolean => version > LAST_KNOWN_VERSION[dialect];

export const HEADER_BYTES = 9;

/** Undefined if the bytes are not the start of a dump. */
export function versionIn(start: Buffer): number | undefined {
  const [, ofRedis, ofValkey] = /^(?:REDIS(\d{4})|VALKEY(\d{3}))/.exec(start.toString("latin1", 0, HEADER_BYTES)) ?? [];
  const digits = ofRedis ?? ofValkey;
  return digits === undefined ? undefined : Number(digits);
}

/** Types count up from 0, and opcodes down from 255. */
export const MIN_OPCODE = 0xe0;

export const OPCODE = {
  /** Redis only. */
  noEviction: 0xf1,
  /** Valkey only. */
  inlineCommand: 0xf2,
  /** Redis only. */
  hashTemplate: 0xf2,
  /** Redis only. */
  keyMetadata: 0xf3,
  /** Valkey only. */
  slotImport: 0xf3,
  slotInfo: 0xf4,
  function2: 0xf5,
  moduleAux: 0xf7,
  idle: 0xf8,
  frequency: 0xf9,
  aux: 0xfa,
  resize: 0xfb,
  expiryMs: 0xfc,
  expiryS: 0xfd,
  select: 0xfe,
  end: 0xff,
} as const;

/** `why` continues "The dump ...". */
export const badDump = (why: string): KvStoreError => new KvStoreError("bad-snapshot", why);

export const damaged = (what: string): KvStoreError => badDump(`is damaged: it has ${what}`);

export const AOF_ADVICE = "Start Redis on it, and restore from that server or from the dump that SAVE writes there";

const MAX_SHOWN_BYTES = 100;

/** A key or another name, for messages. */
export const printableName = (name: Buffer): string =>
  JSON.stringify(`${name.toString("utf8", 0, MAX_SHOWN_BYTES)}${name.length > MAX_SHOWN_BYTES ? "..." : ""}`);
