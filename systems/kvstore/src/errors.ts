/**
 * All errors of kvstore. Each has a code for programs, and a message that says what happened, what is safe and what to
 * do.
 */

export type KvStoreErrorCode =
  /** Another process uses the data folder. */
  | "locked"
  /** A log entry or snapshot is corrupt. */
  | "corrupt"
  /**
   * The log has an entry that only a newer version understands. This member stops, because its data would otherwise
   * differ from that of the others.
   */
  | "newer-version"
  /** The data file is damaged, or was written by another program: the member must copy its data again. */
  | "damaged"
  /** The disk is full; nothing was written. */
  | "disk-full"
  /** The data file can't be written, for another reason. */
  | "failed"
  /** A snapshot or backup is truncated, altered or of another kind. */
  | "bad-snapshot"
  /** A setting or argument is wrong. */
  | "bad-config"
  /** A command does not fit the type of the key's value; nothing was done. */
  | "wrong-type"
  /** A key is in a slot that this shard does not serve now; it was not touched. */
  | "wrong-slot"
  /** A command's arguments are invalid, or ask for too much at once; nothing was done. */
  | "bad-arguments"
  /** A command needs more memory or work than one may have; nothing was done. */
  | "too-large"
  /** A script was ended before it was done; nothing that it did is kept. */
  | "ended"
  /** A script takes long, and the command did not wait for its end; nothing was done. */
  | "busy"
  /** A standby has taken the store's place; nothing was done. */
  | "store-closed"
  /** The server could not be reached, or closed the connection. */
  | "connection"
  /** The server answered with an error. */
  | "refused"
  /** No member could tell whether the command was done. */
  | "uncertain"
  /** The other side violates the RESP protocol. */
  | "protocol"
  /** The server has dropped the connection. */
  | "closed";

export class KvStoreError extends Error {
  override readonly name = "KvStoreError";
  readonly code: KvStoreErrorCode;

  constructor(code: KvStoreErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** The server was reached, but TLS failed. Its code is `connection`, yet another attempt would fail too. */
export class TlsError extends KvStoreError {}

/** `why` is one or more sentences. */
export const unchangedRefusal = (why: string): KvStoreError =>
  new KvStoreError("refused", `${why} Nothing was changed.`);

export const newerVersion = (what: string): KvStoreError =>
  new KvStoreError(
    "newer-version",
    `The log has ${what}, which this version of kvstore does not know. It was not applied, and is safe in the log: run the same version as the primary.`,
  );

/** Also true if that is only the cause, as for a snapshot or a data file in an unknown format. */
export const isOfNewerVersion = (error: unknown): boolean =>
  error instanceof KvStoreError && (error.code === "newer-version" || isOfNewerVersion(error.cause));

export const UNKNOWN_FORMAT = new KvStoreError("newer-version", "This version of kvstore does not know the format.");

/** A single shared object, because clients may cause this error at any rate. */
export const WRONG_TYPE = new KvStoreError(
  "wrong-type",
  "WRONGTYPE Operation against a key holding the wrong kind of value",
);

/**
 * The rows of a collection contradict each other. Earlier versions left such rows on all members, so this is a reply.
 * A damaged page that hides a row looks the same until it is scrubbed, and then the other members have the whole key.
 */
export const INCONSISTENT_COLLECTION = new KvStoreError(
  "corrupt",
  "this collection has lost members; run coracle verify. If the error stays, copy what is readable, and delete the key",
);

export { codeOf as systemCode, messageOf } from "@coracle/pod/reason";
