/**
 * The versions and opcodes of the RDB file format. Redis and Valkey share the format up to version 11. After that, each
 * gave the same numbers its own meanings.
 */
import { KvStoreError } from "../errors.ts";

export type Dialect = "redis" | "valkey";

/** Of Redis 8.10. */
const MAX_REDIS_VERSION = 15;
/** Of Valkey 9.0 and 9.1. */
const VALKEY_VERSION = 80;

export const READABLE = `versions up to ${MAX_REDIS_VERSION} (Redis 8.10), and ${VALKEY_VERSION} (Valkey 9.1)`;

/** Undefined for a version that can't be read. */
export const dialectOf = (version: number): Dialect | undefined =>
  version <= MAX_REDIS_VERSION ? "redis" : version === VALKEY_VERSION ? "valkey" : undefined;

export const HEADER_BYTES = 9;

/** Undefined if the bytes are not the start of a dump. */
export function versionIn(start: Buffer): number | undefined {
  const [, ofRedis, ofValkey] = /^(?:REDIS(\d{4})|VALKEY(\d{3}))/.exec(start.toString("latin1", 0, HEADER_BYTES)) ?? [];
  const digits = ofRedis ?? ofValkey;
  return digits === undefined ? undefined : Number(digits);
}

export const OPCODE = {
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
