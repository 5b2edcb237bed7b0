/**
 * Classes of requests ("bounds"), by what limits their memory and their time on the main thread. Every JSON-RPC method
 * and REST route names its class. Work "in slices" yields to the event loop in between.
 */
import { Lane } from "./lane.ts";

/** How many requests of each kind run at once; undefined if they need too little memory for that to matter. */
const WIDTHS = {
  /** Looks up a few things, or walks a list that has a small limit of its own, such as the peers. */
  fixed: undefined,
  /** Works on what the request contains, or on one block's worth. Keys and signatures are made in slices. */
  request: undefined,
  /** Reads one block at a time, and makes long lists lazily. */
  block: 4,
  /** Notes what the mempool has at one moment, and writes that in slices. */
  mempool: 2,
  /** Walks a wallet in slices, and begins again if the wallet changes meanwhile. */
  wallet: 4,
  /** Adds up a wallet's coins or saves its file in one quick pass. Payments choose coins in slices, one at a time. */
  ledger: undefined,
  /** Derives a limited number of keys in slices, and keeps them for the call. */
  keys: 4,
  /** Walks or extends the chain, its coins or a range of keys, in slices, and keeps a limited amount. */
  scan: undefined,
  /** Waits for an event. These must leave slots for others, so further ones are refused. */
  wait: 48,
} as const;

export type Bound = keyof typeof WIDTHS;

/** The concurrency limiters of one server, by class of request. */
export function createLanes(): ReadonlyMap<Bound, Lane> {
  const all = Object.entries(WIDTHS) as [Bound, number | undefined][];
  return new Map(all.flatMap(([bound, width]) => (width === undefined ? [] : [[bound, new Lane(width)]])));
}
