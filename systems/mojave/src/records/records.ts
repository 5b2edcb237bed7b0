/**
 * The records: the key-value store that sequencers share besides the chain. It changes only through the replicated log.
 * Each name belongs to one part of the program; `names.ts` lists them all.
 */
import type { Bytes } from "@coracle/evm";

export interface Records {
  get(name: string): Bytes | undefined;
  list(prefix: string, options?: ListOptions): Iterable<NamedValue>;
}

export interface ListOptions {
  /** Starts after this name. */
  readonly after?: string;
  /** Lists the last record first. */
  readonly isReversed?: boolean;
  readonly limit?: number;
}

/** Both ends belong to it. */
export interface NameRange {
  readonly first: string;
  readonly last: string;
}

export type NamedValue = readonly [name: string, value: Bytes];
/** A value of undefined removes the record. */
export type RecordChange = readonly [name: string, value: Bytes | undefined];

export interface RecordStore extends Records {
  /** Writes all changes, or none if the process dies in between. */
  write(changes: readonly RecordChange[]): void;
  /** Replaces all records. */
  replace(values: Iterable<NamedValue>): void;
  /**
   * All records as they are now, however long reading them takes and whatever is written meanwhile. The caller must
   * read to the end or break off the iteration. Those in `without` are not even read.
   */
  copy(without?: NameRange): Iterable<NamedValue>;
  /** Resolves once everything that was written is on disk. */
  flush(): Promise<void>;
  close(): Promise<void>;
}
