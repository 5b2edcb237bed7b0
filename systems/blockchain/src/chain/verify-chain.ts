/**
 * Verifies stored data: the newest blocks, their undo data, and their effect on the UTXO set. The levels are those of
 * Bitcoin Core's `verifychain`.
 */
import type { Logger } from "@coracle/pod";
import { BlockchainError } from "../errors.ts";
import { limits } from "../limits/limits.ts";
import { type Block, hashTransactions } from "../primitives/block.ts";
import { inSlices, runToEnd, TimeSlicer } from "../time-slices.ts";
import { disconnectChanges } from "./coins/changes.ts";
import type { CoinSet } from "./coins/coin-set.ts";
import type { Listeners } from "./listeners.ts";
import type { Rules } from "./rules.ts";
import type { SerialQueue } from "./serial-queue.ts";
import type { ChainStore } from "./store/chain-store.ts";
import type { Entry } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";
import type { ChainEvent, Coin, VerifyOptions } from "./types.ts";

export interface VerifyContext {
  readonly tree: HeaderTree;
  readonly store: ChainStore;
  readonly coins: CoinSet;
  readonly rules: Rules;
  readonly serial: SerialQueue;
  readonly events: Listeners<readonly [ChainEvent]>;
  readonly logger: Logger;
}

/** An overlay on the tip's UTXO set: the coins as they were after the block that is checked next. */
type RewoundCoins = Map<string, Coin | undefined>;

/**
 * Returns the first fault, or undefined. Ends where blocks are missing that were pruned, or that are older than a
 * snapshot. Each block is queued separately, so the tip may move meanwhile. Rejects with the signal's reason.
 */
export async function verifyChain(
  context: VerifyContext,
  { level, blocks, signal }: VerifyOptions,
): Promise<string | undefined> {
  const { tree, serial, events, logger } = context;
  const rewound: RewoundCoins = new Map();
  const check = async (entry: Entry, parent: Entry): Promise<string | undefined> => {
    if (rewound.size > limits.coins) return `the coins after block ${entry.height} are too many to check at once`;
    const fault = await inspectBlock(context, entry, parent, level, rewound).catch(faultOf);
    return fault && `block ${entry.height}: ${fault}`;
  };
  const onMove = (event: ChainEvent): void => {
    if (level >= 3 && rewound.size <= limits.coins) recordTipChange(rewound, event);
  };
  const [tip, stop] = await serial.run(async () => [tree.tip, events.add(onMove)] as const);
  try {
    let entry = tip;
    const isStored = (): boolean => entry.hasBlock && entry !== tree.assumed;
    for (let left = blocks; entry.parent && left > 0 && isStored(); entry = entry.parent, left--) {
      signal?.throwIfAborted();
      const fault = await serial.run(async () => (isStored() ? check(entry, entry.parent as Entry) : undefined));
      if (fault === undefined) continue;
      logger.error("the stored chain has a fault", { fault });
      return fault;
    }
    return undefined;
  } finally {
    stop();
  }
}

/** Records the old state of the coins that a tip change touched, so that the check keeps its consistent view. */
function recordTipChange(rewound: RewoundCoins, { kind, block, height, spent }: ChainEvent): void {
  for (const [key, { before, after }] of runToEnd(disconnectChanges(block, height, spent)))
    if (!rewound.has(key)) rewound.set(key, kind === "connected" ? after : before);
}

/** Reports a `damaged` error as a finding of the check. Rethrows all others. */
function faultOf(error: unknown): string {
  if (error instanceof BlockchainError && error.code === "damaged") return error.message;
  throw error;
}

async function inspectBlock(
  { store, coins, rules }: VerifyContext,
  entry: Entry,
  parent: Entry,
  level: number,
  rewound: RewoundCoins,
): Promise<string | undefined> {
  const slicer = new TimeSlicer();
  const block = await store.block(entry);
  if (!block) return "it is missing";
  if (level >= 1) await inSlices(hashTransactions(block));
  if (slicer.isOver) await slicer.next();
  const refusal = level >= 1 ? rules.checkBlock(block, parent) : undefined;
  if (refusal) return refusal.reason;
  if (level < 2) return undefined;
  const spent = await store.spent(entry);
  if (!spent) return "the data that undoes it is missing";
  const undoFault = level >= 3 ? await undo(coins, block, entry.height, spent, rewound) : undefined;
  if (slicer.isOver) await slicer.next();
  return undoFault ?? (level >= 4 ? (await rules.checkInputs(block, parent, spent))?.reason : undefined);
}

/** Undoes the block in memory. */
async function undo(
  coins: CoinSet,
  block: Block,
  height: number,
  spent: readonly (readonly Coin[])[],
  rewound: RewoundCoins,
): Promise<string | undefined> {
  const changes = await inSlices(disconnectChanges(block, height, spent));
  const stored = await coins.load([...changes.keys()].filter((key) => !rewound.has(key)));
  for (const [key, { before, after }] of changes) {
    const now = rewound.has(key) ? rewound.get(key) : stored.get(key);
    if (!isSameCoin(now, before)) return "the coins do not match it";
    rewound.set(key, after);
  }
  return undefined;
}

const isSameCoin = (a: Coin | undefined, b: Coin | undefined): boolean =>
  a === b ||
  (a !== undefined &&
    b !== undefined &&
    a.value === b.value &&
    a.height === b.height &&
    a.isCoinbase === b.isCoinbase &&
    a.script.equals(b.script));
