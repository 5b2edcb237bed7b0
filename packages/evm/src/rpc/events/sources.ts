import type { ChainEvent, ChainReader, PoolAccess } from "../../backend.ts";
import { toHex } from "../../bytes/hex.ts";
import { findTransaction } from "../find-transaction.ts";
import { formatHeader } from "../format/header.ts";
import { formatTransaction } from "../format/transaction.ts";
import { boundsOf, countValues, type LogQuery, logMatcher } from "./log-filter.ts";
import { logsOfBlock } from "./search.ts";

/** Converts events into the results that a subscription sends. */
export interface SubscriptionSource {
  /** Sources with the same key produce the same results, which are therefore computed only once for all subscribers. */
  readonly key: string;
  /** How many addresses and topics it compares. */
  readonly values?: number;
  readonly read: (event: ChainEvent) => Iterable<unknown> | Promise<Iterable<unknown>>;
}

function logsSource(chain: ChainReader, query: LogQuery): SubscriptionSource {
  const { addresses, topics } = query;
  const matcher = logMatcher(query);
  return {
    key: `logs ${boundsOf(query)} ${JSON.stringify([addresses.map(toHex), topics.map((entry) => entry.map(toHex))])}`,
    values: countValues(query),
    *read(event) {
      if (event.type !== "head") return;
      for (const hash of event.disconnected) yield* logsOfBlock(chain, hash, matcher, { isRemoved: true });
      for (const hash of event.connected) yield* logsOfBlock(chain, hash, matcher);
    },
  };
}

/** The types of `eth_subscribe`. */
export const subscriptionSources = {
  newHeads: (chain: ChainReader): SubscriptionSource => ({
    key: "newHeads",
    read: (event) =>
      event.type !== "head"
        ? []
        : event.connected.flatMap((hash) => {
            const header = chain.header(hash);
            return header ? [formatHeader(header, hash)] : [];
          }),
  }),
  /** Logs of blocks that left the chain are sent again, marked as removed, before the logs of new blocks. */
  logs: logsSource,
  newPendingTransactions: (chain: ChainReader, pool: PoolAccess, isFull: boolean): SubscriptionSource => ({
    key: `newPendingTransactions ${isFull}`,
    read: async (event) => {
      if (event.type !== "pending") return [];
      if (!isFull) return event.transactions.map(toHex);
      const found = await Promise.all(event.transactions.map((hash) => findTransaction(chain, pool, hash)));
      return found.flatMap((each) => (each ? [formatTransaction(each.transaction)] : []));
    },
  }),
} as const;
