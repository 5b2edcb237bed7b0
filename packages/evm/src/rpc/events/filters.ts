/** The filters that clients poll with `eth_getFilterChanges`: for logs, new blocks and pending transactions. */
import { randomBytes } from "node:crypto";
import type { Backend, ChainEvent } from "../../backend.ts";
import { toHex } from "../../bytes/hex.ts";
import { ResponseBudget } from "../budget.ts";
import { busy, failed, invalidParameters, OverLimitError } from "../errors.ts";
import { findTransaction } from "../find-transaction.ts";
import { formatTransaction } from "../format/transaction.ts";
import type { RpcLimits } from "../limits.ts";
import { HashLog, type HashLogEntry } from "./hash-log.ts";
import { boundsOf, countValues, type LogMatcher, type LogQuery, logMatcher, MAX_WATCHED_VALUES } from "./log-filter.ts";
import { logsOfBlock } from "./search.ts";

/** A filter is deleted if its owner has not polled it for this long, as in geth. */
const LIFETIME_MS = 5 * 60_000;
/** How many hashes are kept for all filters. A filter that misses some is deleted; its owner must query the chain. */
const HASH_LOG_CAPACITY = 100_000;
/** A poll stops reading blocks or transactions after this time. The next poll returns the rest. */
const MAX_POLL_MS = 100;
/** How many transactions a poll looks up at once. The pool may be on another thread, so one at a time would be slow. */
const LOOKUP_BATCH = 32;

export type FilterKind =
  | { readonly type: "blocks" }
  | { readonly type: "pending" | "pendingInFull" }
  | { readonly type: "logs"; readonly query: LogQuery };

interface Filter {
  readonly kind: FilterKind;
  /** Only for log filters. */
  readonly matcher: LogMatcher | undefined;
  /** The client's position in the `HashLog`. Event logs are read from their blocks only when the client polls. */
  position: number;
  usedAt: number;
}

export type FiltersOptions = Pick<Backend, "chain" | "pool" | "subscribe"> & {
  readonly limits: Pick<RpcLimits, "filterCap" | "logsCap" | "maxAnswerBytes">;
  readonly now?: () => number;
};

export class Filters {
  readonly #options: FiltersOptions;
  readonly #now: () => number;
  readonly #filters = new Map<string, Filter>();
  readonly #blocks = new HashLog(HASH_LOG_CAPACITY);
  readonly #pending = new HashLog(HASH_LOG_CAPACITY);
  readonly #unsubscribe: () => void;

  constructor(options: FiltersOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
    this.#unsubscribe = options.subscribe((event) => this.#onEvent(event));
  }

  add(kind: FilterKind): string {
    this.#dropUnused();
    const { filterCap } = this.#options.limits;
    if (this.#filters.size >= filterCap) throw failed(`error creating filter: max limit of ${filterCap} reached`);
    const kinds = [kind, ...Array.from(this.#filters.values(), (filter) => filter.kind)];
    if (kinds.reduce((sum, each) => sum + (each.type === "logs" ? countValues(each.query) : 0), 0) > MAX_WATCHED_VALUES)
      throw busy(`all filters together may name ${MAX_WATCHED_VALUES} addresses and topics`);
    const id = newId();
    const matcher = kind.type === "logs" ? logMatcher(kind.query) : undefined;
    this.#filters.set(id, { kind, matcher, position: this.#hashLogFor(kind).end, usedAt: this.#now() });
    return id;
  }

  remove(id: string): boolean {
    return this.#filters.delete(id);
  }

  /** Returns the changes since the last poll. Logs of reorged blocks are returned again, marked as removed. */
  changes(id: string): readonly unknown[] | Promise<readonly unknown[]> {
    const filter = this.#get(id);
    const { kind, matcher } = filter;
    const items = this.#unread(id, filter);
    if (matcher) return this.#logs(id, filter, matcher, items);
    if (kind.type === "pendingInFull") return this.#transactions(filter, items);
    filter.position = this.#hashLogFor(kind).end;
    return items.filter(({ isRemoved }) => !isRemoved).map(({ hash }) => toHex(hash));
  }

  #logs(id: string, filter: Filter, matcher: LogMatcher, items: readonly HashLogEntry[]): readonly unknown[] {
    const { chain, limits } = this.#options;
    const budget = new ResponseBudget(limits, "the filter has ended; make one that names addresses and topics");
    const end = this.#now() + MAX_POLL_MS;
    const logs: unknown[] = [];
    // What does not fit into this answer is returned by the next call.
    for (const { hash, isRemoved } of items) {
      try {
        for (const log of [...logsOfBlock(chain, hash, matcher, { isRemoved, budget })]) logs.push(log);
      } catch (error) {
        if (error instanceof OverLimitError && logs.length > 0) break;
        this.#filters.delete(id);
        throw error;
      }
      filter.position++;
      if (logs.length >= limits.logsCap || this.#now() > end) break;
    }
    return logs;
  }

  /**
   * Only hashes are kept between polls, so that a filter of full transactions takes no more memory than others. Unlike
   * geth, it therefore omits transactions that were dropped or replaced.
   */
  async #transactions(filter: Filter, items: readonly HashLogEntry[]): Promise<readonly unknown[]> {
    const { chain, pool, limits } = this.#options;
    const find = async ({ hash }: HashLogEntry) => (await findTransaction(chain, pool, hash))?.transaction;
    const start = filter.position;
    const end = this.#now() + MAX_POLL_MS;
    const results: unknown[] = [];
    let bytes = 0;
    for (let at = 0; at < items.length; at += LOOKUP_BATCH) {
      const found = await Promise.all(items.slice(at, at + LOOKUP_BATCH).map(find));
      // A concurrent poll has taken these.
      if (filter.position !== start + at) break;
      for (const transaction of found) {
        if (transaction) {
          const result = formatTransaction(transaction);
          bytes += JSON.stringify(result).length + ",".length;
          if (bytes >= limits.maxAnswerBytes && results.length > 0) return results;
          results.push(result);
        }
        filter.position++;
      }
      if (this.#now() > end) break;
    }
    return results;
  }

  /** Returns the query of a log filter, for a search of the whole chain. */
  query(id: string): LogQuery {
    const { kind } = this.#get(id);
    if (kind.type !== "logs") throw failed("filter not found");
    return kind.query;
  }

  close(): void {
    this.#unsubscribe();
    this.#filters.clear();
  }

  #get(id: string): Filter {
    this.#dropUnused();
    const filter = this.#filters.get(id);
    if (!filter) throw failed("filter not found");
    filter.usedAt = this.#now();
    return filter;
  }

  #unread(id: string, { kind, position }: Filter): readonly HashLogEntry[] {
    const items = this.#hashLogFor(kind).since(position);
    if (items) return items;
    this.#filters.delete(id);
    throw failed("filter not found");
  }

  #dropUnused(): void {
    const oldest = this.#now() - LIFETIME_MS;
    for (const [id, { usedAt }] of this.#filters) if (usedAt < oldest) this.#filters.delete(id);
  }

  #hashLogFor({ type }: FilterKind): HashLog {
    return type === "pending" || type === "pendingInFull" ? this.#pending : this.#blocks;
  }

  #onEvent(event: ChainEvent): void {
    if (this.#filters.size === 0) return;
    this.#dropUnused();
    if (event.type === "pending") this.#pending.add(event.transactions);
    else if (event.type === "head") {
      this.#blocks.add(event.disconnected, true);
      this.#blocks.add(event.connected);
    }
    // If the last filter has just expired, nobody will read the hashes.
    if (this.#filters.size > 0) return;
    for (const hashLog of [this.#pending, this.#blocks]) hashLog.dropBefore(hashLog.end);
  }
}

/** Ids have the same form as geth's. They are random, so that clients can't guess those of others. */
export const newId = (): string => `0x${randomBytes(16).toString("hex")}`;

/** Throws if the query asks for pending logs, for which no filter or subscription exists, or its range is reversed. */
export function requireWatchableRange(query: LogQuery): void {
  const { fromBlock, toBlock } = query;
  const isPending = [fromBlock, toBlock].some((id) => id !== undefined && "tag" in id && id.tag === "pending");
  if (isPending) throw invalidParameters("pending logs are not supported");
  const [first = 0n, last = first] = boundsOf(query);
  if (first > last) throw invalidParameters("invalid block range params");
}
