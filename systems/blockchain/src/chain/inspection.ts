/**
 * Checks again what the chain has stored: the newest blocks, the data that undoes them, and the coins that they left.
 * The levels are those of Bitcoin Core's `verifychain`.
 */
import { BlockchainError } from "../errors.ts";
import { limits } from "../limits/limits.ts";
import type { Block } from "../primitives/block.ts";
import { disconnectChanges } from "./coins/changes.ts";
import type { CoinSet } from "./coins/coin-set.ts";
import type { Rules } from "./rules.ts";
import type { ChainStore } from "./store/chain-store.ts";
import type { Entry } from "./tree/entry.ts";
import type { Coin } from "./types.ts";

export interface Inspected {
  readonly store: ChainStore;
  readonly coins: CoinSet;
  readonly rules: Rules;
  /** The last block before the snapshot that the node started from, while older ones may be unchecked. */
  readonly assumed: Entry | undefined;
}

export interface InspectOptions {
  /**
   * What to check: 0 whether blocks can be read, 1 also whether they are valid by themselves, 2 also the data that
   * undoes them, 3 also that undoing them gives consistent coins, 4 also amounts and scripts.
   */
  readonly level: number;
  /** How many blocks, from the tip down. */
  readonly blocks: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Returns the first fault, or undefined. Ends where blocks are missing that were pruned, or that are older than a
 * snapshot. The tip must not move meanwhile. Rejects with the signal's reason.
 */
export async function inspect(parts: Inspected, tip: Entry, options: InspectOptions): Promise<string | undefined> {
  const { level, blocks, signal } = options;
  const { assumed } = parts;
  const undone = new Map<string, Coin | undefined>();
  for (let entry = tip, left = blocks; entry.parent && left > 0; entry = entry.parent, left--) {
    signal?.throwIfAborted();
    if (!entry.hasBlock || entry === assumed) return undefined;
    const fault = await inspectBlock(parts, entry, entry.parent, level, undone).catch(faultOf);
    if (fault !== undefined) return `block ${entry.height}: ${fault}`;
    if (undone.size > limits.coins) return `the coins before block ${entry.height} are too many to check at once`;
  }
  return undefined;
}

/** Blocks that can't be read are what this looks for. */
function faultOf(error: unknown): string {
  if (error instanceof BlockchainError && error.code === "damaged") return error.message;
  throw error;
}

async function inspectBlock(
  { store, coins, rules }: Inspected,
  entry: Entry,
  parent: Entry,
  level: number,
  undone: Map<string, Coin | undefined>,
): Promise<string | undefined> {
  const block = await store.block(entry);
  if (!block) return "it is missing";
  const alone = level >= 1 ? rules.checkBlock(block, parent) : undefined;
  if (alone) return alone.reason;
  if (level < 2) return undefined;
  const spent = await store.spent(entry);
  if (!spent) return "the data that undoes it is missing";
  const wrong = level >= 3 ? await undo(coins, block, entry.height, spent, undone) : undefined;
  return wrong ?? (level >= 4 ? (await rules.checkInputs(block, parent, spent))?.reason : undefined);
}

/** Undoes the block in memory. `undone` has the coins that differ from those at the tip. */
async function undo(
  coins: CoinSet,
  block: Block,
  height: number,
  spent: readonly (readonly Coin[])[],
  undone: Map<string, Coin | undefined>,
): Promise<string | undefined> {
  const changes = disconnectChanges(block, height, spent);
  const stored = await coins.load([...changes.keys()].filter((key) => !undone.has(key)));
  for (const [key, { before, after }] of changes) {
    const now = undone.has(key) ? undone.get(key) : stored.get(key);
    if (!isSame(now, before)) return "the coins do not match it";
    undone.set(key, after);
  }
  return undefined;
}

const isSame = (a: Coin | undefined, b: Coin | undefined): boolean =>
  a === b ||
  (a !== undefined &&
    b !== undefined &&
    a.value === b.value &&
    a.height === b.height &&
    a.isCoinbase === b.isCoinbase &&
    a.script.equals(b.script));
