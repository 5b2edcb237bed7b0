/** Resolves the block parameter of a JSON-RPC call to that block and the state after it. */
import type { StateDraft } from "../backend.ts";
import { toHex } from "../bytes/hex.ts";
import type { Hash } from "../types.ts";
import { type BlockId, isPending, latest, requireHeader } from "./block-id.ts";
import type { BlockState } from "./call/caller.ts";
import type { Context } from "./context.ts";
import { failed } from "./errors.ts";
import { replayBlock } from "./trace/replay.ts";

export interface StoredBlockState extends BlockState {
  /** The block's hash. For `pending`, its parent's. */
  readonly hash: Hash;
  /** What to pass to `ChainReader.draft` to apply changes on top of this state. */
  readonly parent: Hash | StateDraft;
}

/** Returns a block and the state after it. Throws with geth's texts if the block is unknown or its state pruned. */
export function blockStateAt({ chain }: Pick<Context, "chain">, id: BlockId = latest): StoredBlockState {
  const { hash, value: header } = requireHeader(chain, id);
  const state = chain.state(hash);
  if (state === undefined) throw failed(`historical state ${toHex(header.stateRoot)} is not available`);
  return { hash, header, state, parent: hash };
}

/**
 * Like `blockStateAt`. For `pending`, returns a promise for the state that the next block would leave if it were built
 * now.
 */
export const blockStateOrPending = (
  context: Context,
  id: BlockId = latest,
): StoredBlockState | Promise<StoredBlockState> =>
  isPending(id) ? pendingBlockState(context) : blockStateAt(context, id);

/** The state in which gas is estimated. */
export const stateForEstimate = (context: Context, id?: BlockId): StoredBlockState | Promise<StoredBlockState> =>
  blockStateOrPending(context, id ?? { tag: context.limits.estimatesInNextBlock ? "pending" : "latest" });

/**
 * Calls `use` with the state. Does so immediately if possible, because for the most frequent calls a promise would cost
 * as much as the answer.
 */
export function withBlockState<T>(
  context: Context,
  id: BlockId | undefined,
  use: (base: StoredBlockState) => T,
): T | Promise<T> {
  const base = blockStateOrPending(context, id);
  return base instanceof Promise ? base.then(use) : use(base);
}

async function pendingBlockState(context: Context): Promise<StoredBlockState> {
  const { block, state } = await context.backend.pool.pendingBlock();
  if (state) return { hash: block.header.parentHash, header: block.header, state: state.reader, parent: state };
  const parent = blockStateAt(context, { hash: block.header.parentHash, requireCanonical: false });
  const { machine } = context.caller;
  replayBlock({ chain: context.chain, machine, deadline: context.caller.deadline() }, parent.state, block);
  const draft = context.chain.draft(parent.hash, machine.changes());
  return { hash: parent.hash, header: block.header, state: draft.reader, parent: draft };
}
