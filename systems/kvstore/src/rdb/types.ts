/** The elements that the RDB parser yields, independent of how the dump encodes them. */
import type { Consumer, PendingEntry } from "../store/collections/streams/groups.ts";
import type { Id } from "../store/collections/streams/ids.ts";
import type { StreamEntry, StreamMeta } from "../store/collections/streams/stream.ts";

export interface KeyName {
  readonly database: number;
  readonly key: Buffer;
  readonly expiresAt: number | undefined;
}

export interface HashField {
  readonly field: Buffer;
  readonly value: Buffer;
  readonly expiresAt: number | undefined;
}

export type StreamCounters = Omit<StreamMeta, "firstId">;

export interface GroupName {
  readonly name: Buffer;
  readonly lastId: Id;
  /** Undefined if it is unknown. */
  readonly entriesRead: number | undefined;
}

/**
 * What is read from a dump, in its order. A key is followed by the elements of its value, so no
 * collection is ever in memory as a whole.
 */
export type RdbElement =
  | ({ readonly kind: "key" } & KeyName)
  | { readonly kind: "string" | "item" | "member"; readonly value: Buffer }
  | ({ readonly kind: "field" } & HashField)
  /** The score is text in a form that Redis' commands accept. */
  | { readonly kind: "scored"; readonly member: Buffer; readonly score: string }
  | ({ readonly kind: "entry" } & StreamEntry)
  /** Follows the entries of a stream, and precedes its groups. */
  | ({ readonly kind: "stream"; readonly isEmpty: boolean } & StreamCounters)
  | ({ readonly kind: "group" } & GroupName)
  | ({ readonly kind: "consumer"; readonly group: Buffer } & Omit<Consumer, "pending">)
  | ({ readonly kind: "pending"; readonly group: Buffer } & PendingEntry)
  | { readonly kind: "library"; readonly code: Buffer }
  | Unsupported;

/** Something that kvstore can't keep. The parser has passed over it. */
export interface Unsupported {
  readonly kind: "unsupported";
  /** `key`: the whole key. `extra`: something that the key can do without. `dump`: something that belongs to no key. */
  readonly scope: "key" | "extra" | "dump";
  /** Continues the name of the key or of the file: "has a value of ...". */
  readonly reason: string;
}

export interface StreamGroupValue extends GroupName {
  readonly pending: Iterable<PendingEntry>;
  readonly consumers: readonly (Consumer & { readonly owned: Iterable<Id> })[];
}

/** What is written to a dump. The elements are read while they are written, and may be walked more than once. */
export type RdbValue =
  | { readonly type: "string"; readonly value: Buffer }
  | { readonly type: "list" | "set"; readonly size: number; readonly items: Iterable<Buffer> }
  | {
      readonly type: "hash";
      /** Given only if no field expires. That saves a walk. */
      readonly size?: number | undefined;
      readonly fields: Iterable<HashField>;
    }
  | {
      readonly type: "zset";
      readonly size: number;
      readonly scored: Iterable<{ readonly name: Buffer; readonly score: number }>;
    }
  | ({
      readonly type: "stream";
      readonly size: number;
      readonly oldest: Id;
      readonly entries: Iterable<StreamEntry>;
      readonly groups: readonly StreamGroupValue[];
    } & StreamCounters);

export interface RdbKey extends KeyName {
  readonly value: RdbValue;
}

export interface RdbLibrary {
  readonly library: Buffer;
}
