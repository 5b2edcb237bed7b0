/** The `debug_*` JSON-RPC methods: encoded blocks and traces. */
import type { Block, StateDraft } from "../../backend.ts";
import { encodeBlock } from "../../block/block.ts";
import { encodeHeader } from "../../block/header.ts";
import { encodeReceipt } from "../../block/receipt.ts";
import { toHex } from "../../bytes/hex.ts";
import type { Hash } from "../../types.ts";
import {
  type BlockId,
  blockId,
  blockNumber,
  findHeader,
  findWholeBlock,
  isPending,
  type Located,
  latest,
} from "../block-id.ts";
import { blockStateAt, blockStateOrPending } from "../block-state.ts";
import { ResponseBudget } from "../budget.ts";
import { callArguments } from "../call/arguments.ts";
import type { BlockState } from "../call/caller.ts";
import { overlayState, StateLayer } from "../call/layer.ts";
import type { Context } from "../context.ts";
import { failed } from "../errors.ts";
import { findTransaction } from "../find-transaction.ts";
import { hash, optional, uint64OrNumber } from "../parameters.ts";
import { RawJson } from "../raw-json.ts";
import { type TraceConfig, traceConfig } from "../trace/config.ts";
import { beginReplay, replayBlock, replayTransaction, takeChanges } from "../trace/replay.ts";
import { beginTracing, traceBlock } from "../trace/trace.ts";
import { traceCall } from "../trace/trace-call.ts";
import { type Methods, method } from "./method.ts";

const requireBlock = ({ chain }: Context, id: BlockId): Located<Block> =>
  findWholeBlock(chain, id) ?? throwNotFound(id);

function throwNotFound(id: BlockId): never {
  const name = "hash" in id ? toHex(id.hash) : "number" in id ? `#${id.number}` : id.tag;
  throw failed(`block ${name} not found`);
}

function parentState(context: Context, { value }: Located<Block>) {
  if (value.header.number === 0n) throw failed("genesis is not traceable");
  return blockStateAt(context, { hash: value.header.parentHash, requireCanonical: false }).state;
}

function traceWholeBlock(context: Context, found: Located<Block>, config: TraceConfig = {}): RawJson {
  const traces = Array.from(
    traceBlock(beginTracing(context), parentState(context, found), found.value, config),
    ({ transaction, text }) => `{"txHash":"${toHex(transaction.hash)}","result":${text}}`,
  );
  return new RawJson(`[${traces.join(",")}]`);
}

/** Returns the state's root after each transaction of a block. */
function intermediateRoots(context: Context, blockHash: Hash): readonly string[] {
  const found = requireBlock(context, { hash: blockHash, requireCanonical: false });
  const { chain, caller } = context;
  const replayer = { chain, machine: caller.machine, deadline: caller.deadline() };
  const layer = new StateLayer(parentState(context, found));
  beginReplay(replayer, layer, found.value);
  let draft: StateDraft | undefined;
  return found.value.transactions.map((transaction) => {
    replayTransaction(replayer, transaction);
    const changes = takeChanges(replayer, layer, found.value);
    draft = chain.draft(draft ?? found.value.header.parentHash, changes);
    return toHex(draft.root);
  });
}

/** The state in which the block's transaction at `index` began. As in geth, an empty block has the index 0. */
function stateAtTransaction(context: Context, id: BlockId, index: bigint): BlockState {
  if (isPending(id)) throw failed("txIndex is not supported for the pending block");
  const found = requireBlock(context, id);
  const { header, transactions } = found.value;
  if (index > 0n && index >= transactions.length)
    throw failed(`transaction index ${index} out of range for block ${toHex(found.hash)}`);
  const parent = parentState(context, found);
  const replayer = beginTracing(context);
  replayBlock(replayer, parent, { ...found.value, transactions: transactions.slice(0, Number(index)) });
  return { header, state: overlayState(parent, replayer.machine.changes()) };
}

const rawBlock = (context: Context, id: BlockId) => toHex(encodeBlock(requireBlock(context, id).value));
const rawHeader = (context: Context, id: BlockId) =>
  toHex(encodeHeader(findHeader(context.chain, id)?.value ?? throwNotFound(id)));

export const debugMethods: Methods = {
  debug_getRawBlock: method([blockId], rawBlock),
  debug_getRawHeader: method([blockId], rawHeader),
  /** Older names of the two methods above, which mezod still supports. */
  debug_getBlockRlp: method([uint64OrNumber], (context, number) => rawBlock(context, { number })),
  debug_getHeaderRlp: method([uint64OrNumber], (context, number) => rawHeader(context, { number })),
  debug_getRawReceipts: method([blockId], (context, id) => {
    const budget = new ResponseBudget(context.limits, "ask for the logs with eth_getLogs");
    return (context.chain.receipts(requireBlock(context, id).hash) ?? []).map((receipt) => {
      const encoded = encodeReceipt(receipt);
      budget.spend(2 * encoded.length);
      return toHex(encoded);
    });
  }),
  debug_getRawTransaction: method([hash], async ({ chain, backend }, txHash) => {
    const found = await findTransaction(chain, backend.pool, txHash);
    return found ? toHex(found.transaction.encoded) : "0x";
  }),
  debug_traceTransaction: method([hash, optional(traceConfig)], (context, txHash, config) => {
    const position = context.chain.position(txHash);
    if (!position) throw failed("transaction not found");
    const found = requireBlock(context, { hash: position.block, requireCanonical: false });
    const parent = parentState(context, found);
    const [trace] = traceBlock(beginTracing(context), parent, found.value, config ?? {}, position.index);
    return new RawJson(trace!.text);
  }),
  debug_traceBlockByNumber: method([blockNumber, optional(traceConfig)], (context, id, config) =>
    traceWholeBlock(context, requireBlock(context, id), config),
  ),
  debug_traceBlockByHash: method([hash, optional(traceConfig)], (context, blockHash, config) =>
    traceWholeBlock(context, requireBlock(context, { hash: blockHash, requireCanonical: false }), config),
  ),
  debug_intermediateRoots: method([hash, optional(traceConfig)], intermediateRoots),
  debug_traceCall: method(
    [callArguments, optional(blockId), optional(traceConfig)],
    async (context, call, id = latest, config = {}) => {
      const { txIndex } = config;
      const base =
        txIndex === undefined ? await blockStateOrPending(context, id) : stateAtTransaction(context, id, txIndex);
      return new RawJson(traceCall(context, base, call, config));
    },
  ),
};
