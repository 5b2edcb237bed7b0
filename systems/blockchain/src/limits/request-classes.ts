/**
 * Classes of requests, by what limits their memory and their time on the main thread. Every JSON-RPC method
 * and REST route names its class. Work "in slices" yields to the event loop in between.
 */
import { Semaphore } from "./semaphore.ts";

/** How many requests of each kind run at once; undefined if they need too little memory for that to matter. */
const MAX_CONCURRENT = {
  /** Looks up a few things, or walks a list that has a small limit of its own, such as the peers. */
  fixed: undefined,
  /** Works on what the request contains, or on one block's worth. Keys and signatures are made in slices. */
  request: undefined,
  /** Reads one block at a time, and makes long lists lazily. */
  block: 4,
  /** Takes a snapshot of the mempool's entries, and serialises it in slices. */
  mempool: 2,
  /** Walks a wallet in slices, and begins again if the wallet changes meanwhile. */
  wallet: 4,
  /** Sums a wallet's coins or saves its file, in one quick pass. Payments choose coins in slices, one at a time. */
  ledger: undefined,
  /** Derives a limited number of keys in slices, and keeps them for the call. */
  keys: 4,
  /** Walks or extends the chain, its coins or a range of keys, in slices, and keeps a limited amount. */
  scan: undefined,
  /**
   * Waits for an event. These must leave slots for others, so further ones are refused.
   * @limit blockchain: concurrent JSON-RPC calls that wait for a block | further such calls are refused
   */
  wait: 48,
} as const;

export type RequestClass = keyof typeof MAX_CONCURRENT;

/** The concurrency limiters of one server, by class of request. */
export function createSemaphores(): ReadonlyMap<RequestClass, Semaphore> {
  const all = Object.entries(MAX_CONCURRENT) as [RequestClass, number | undefined][];
  return new Map(
    all.flatMap(([requestClass, maxConcurrent]) =>
      maxConcurrent === undefined ? [] : [[requestClass, new Semaphore(maxConcurrent)]],
    ),
  );
}
