/** JSON-RPC methods for the chain and its coins. */
import type { Chain, ChainEntry, CoinSetHash } from "../../chain/types.ts";
import { difficultyOf } from "../../consensus/target.ts";
import { encodeHeader } from "../../primitives/block.ts";
import { hashText } from "../../primitives/hash.ts";
import { TimeSlicer } from "../../time-slices.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { rpc } from "../context.ts";
import { entryOf, missingBlock } from "../entries.ts";
import { RpcError } from "../errors.ts";
import { type Call, optional, param, withDefault } from "../method.ts";
import { blockView, headerView } from "../views/block.ts";
import { bitsText, coins, targetText, workText } from "../views/numbers.ts";
import { scriptView } from "../views/script.ts";
import { verificationProgress } from "./chain-state.ts";
import { pruningInfo, pruningMethods } from "./pruning.ts";
import { waitMethods } from "./waiting.ts";

const CATEGORY = "Blockchain";
/** The default window of `getchaintxstats`: 30 days at ten minutes a block. */
const MONTH_BLOCKS = 4320;

function entryAt({ chain }: RpcContext, height: number): ChainEntry {
  const entry = chain.at(height);
  if (entry === undefined) throw new RpcError("invalidParameter", "Block height out of range");
  return entry;
}

async function getBlock(context: RpcContext, blockhash: Buffer, verbosity: number): Promise<unknown> {
  const { chain } = context;
  const entry = entryOf(context, blockhash);
  if (verbosity <= 0) {
    const raw = await chain.rawBlock(entry);
    if (raw === undefined) throw missingBlock(entry);
    return raw.toString("hex");
  }
  const block = await chain.block(entry);
  if (block === undefined) throw missingBlock(entry);
  const spent = verbosity >= 2 ? await chain.spent(entry) : undefined;
  return blockView(chain, chain.network, entry, block, verbosity, spent);
}

async function chainTips({ chain }: RpcContext, { signal }: Call): Promise<object[]> {
  const { tip } = chain;
  const [all, slicer] = [[] as object[], new TimeSlicer(signal)];
  for (const entry of chain.tips()) {
    const branchlen = entry.height - chain.fork(entry, tip).height;
    all.push({
      height: entry.height,
      hash: hashText(entry.hash),
      branchlen,
      status: await tipStatus(chain, entry, tip),
    });
    if (slicer.isOver) await slicer.next();
  }
  return all;
}

async function tipStatus(chain: Chain, entry: ChainEntry, tip: ChainEntry): Promise<string> {
  if (entry === tip) return "active";
  if (entry.isInvalid) return "invalid";
  // This block, or one before it, is missing.
  if (entry.chainTransactionCount === 0) return "headers-only";
  // A block has undo data only if it was connected at some time, and so fully validated.
  return (await chain.spent(entry)) ? "valid-fork" : "valid-headers";
}

async function info(context: RpcContext): Promise<object> {
  const { chain, network } = context;
  const { tip, bestHeader } = chain;
  return {
    chain: chain.network.name,
    blocks: tip.height,
    headers: bestHeader.height,
    bestblockhash: hashText(tip.hash),
    bits: bitsText(tip.bits),
    target: targetText(tip.bits),
    difficulty: difficultyOf(tip.bits),
    time: tip.time,
    mediantime: chain.medianTimePast(tip),
    verificationprogress: verificationProgress(context),
    // A chain without new blocks still counts as synchronised.
    initialblockdownload: network.isSyncing,
    chainwork: workText(tip.work),
    ...(await pruningInfo(chain)),
    warnings: chain.state.kind === "running" || chain.state.kind === "closed" ? "" : chain.state.message,
  };
}

async function coinStats({ chain }: RpcContext, kind: CoinSetHash, { signal }: Call): Promise<object> {
  const { entry, coinCount, transactionCount, totalAmount, sizeBytes, bogoSize, hash } = await chain.coinStats(
    kind,
    signal,
  );
  return {
    height: entry.height,
    bestblock: hashText(entry.hash),
    txouts: coinCount,
    transactions: transactionCount,
    bogosize: bogoSize,
    ...(hash && { [kind]: hashText(hash) }),
    total_amount: coins(totalAmount),
    disk_size: sizeBytes,
  };
}

function txOut(context: RpcContext, txid: Buffer, n: number, includeMempool: boolean): object | null {
  const { chain, mempool } = context;
  const outpoint = { hash: txid, index: n };
  const coin = includeMempool ? mempool.coin(outpoint) : chain.coin(outpoint);
  if (coin === undefined) return null;
  const isConfirmed = chain.coin(outpoint) !== undefined;
  return {
    bestblock: hashText(chain.tip.hash),
    confirmations: isConfirmed ? chain.tip.height - coin.height + 1 : 0,
    value: coins(coin.value),
    scriptPubKey: scriptView(coin.script, chain.network),
    coinbase: coin.isCoinbase,
  };
}

async function markBlock(
  context: RpcContext,
  blockhash: Buffer,
  how: "invalidate" | "reconsider" | "prefer",
): Promise<null> {
  entryOf(context, blockhash); // Throws Bitcoin Core's error for an unknown block.
  await context.chain[how](blockhash);
  return null;
}

const blockhash = param.hash("hash of the block");
const height = param.integer("height of the block");
const hashType = param.oneOf<CoinSetHash>("kind of hash", ["hash_serialized_3", "muhash", "none"]);

export const blockchainMethods: readonly RpcMethod[] = [
  rpc("getblockchaininfo", CATEGORY, "state of the chain", {}, (context) => info(context)),
  rpc("getbestblockhash", CATEGORY, "hash of the tip", {}, ({ chain }) => hashText(chain.tip.hash)),
  rpc("getblockcount", CATEGORY, "height of the tip", {}, ({ chain }) => chain.tip.height),
  rpc("getblockhash", CATEGORY, "hash of the block at a height", { height }, (context, values) =>
    hashText(entryAt(context, values.height).hash),
  ),
  rpc(
    "getblockheader",
    CATEGORY,
    "header of a block",
    { blockhash, verbose: withDefault(param.boolean("false: as hexadecimal"), true) },
    (context, values) => {
      const entry = entryOf(context, values.blockhash);
      if (values.verbose) return headerView(context.chain, entry);
      return encodeHeader(context.chain.header(entry)).toString("hex");
    },
  ),
  rpc(
    "getblock",
    CATEGORY,
    "a block, as hex or decoded",
    {
      blockhash,
      verbosity: withDefault(param.verbosity("0 hexadecimal, 1 ids, 2 transactions, 3 with what they spend"), 1),
    },
    (context, values) => getBlock(context, values.blockhash, values.verbosity),
  ),
  rpc("getchaintips", CATEGORY, "tips of all known branches", {}, (context, _, call) => chainTips(context, call)),
  rpc("getdifficulty", CATEGORY, "difficulty of the tip", {}, ({ chain }) => difficultyOf(chain.tip.bits)),
  rpc(
    "getchaintxstats",
    CATEGORY,
    "number and rate of transactions in the chain",
    { nblocks: optional(param.integer("blocks of the window", 0)), blockhash: optional(blockhash) },
    (context, values) => {
      const { chain } = context;
      const last = values.blockhash ? entryOf(context, values.blockhash) : chain.tip;
      const count = Math.min(values.nblocks ?? MONTH_BLOCKS, Math.max(0, last.height - 1));
      const first = chain.ancestor(last, last.height - count) ?? chain.genesis;
      const seconds = chain.medianTimePast(last) - chain.medianTimePast(first);
      const transactions = last.chainTransactionCount - first.chainTransactionCount;
      return {
        time: last.time,
        txcount: last.chainTransactionCount,
        window_final_block_hash: hashText(last.hash),
        window_final_block_height: last.height,
        window_block_count: count,
        ...(count > 0 && { window_tx_count: transactions, window_interval: seconds }),
        ...(seconds > 0 && { txrate: transactions / seconds }),
      };
    },
  ),
  rpc(
    "gettxout",
    CATEGORY,
    "an unspent output, or null",
    {
      txid: param.hash("transaction"),
      n: param.integer("number of the output", 0, 0xffffffff, "misc"),
      include_mempool: withDefault(param.boolean("false: as the chain has it"), true),
    },
    (context, values) => txOut(context, values.txid, values.n, values.include_mempool),
  ),
  rpc(
    "gettxoutsetinfo",
    CATEGORY,
    "counts and hash of all unspent outputs; takes a while",
    {
      hash_type: withDefault(hashType, "hash_serialized_3"),
      hash_or_height: optional(param.json("must be left out: only the tip's set is known")),
      use_index: optional(param.boolean("ignored")),
    },
    (context, values, call) => {
      if (values.hash_or_height !== undefined)
        throw new RpcError("invalidParameter", "Querying specific block heights requires coinstatsindex");
      return coinStats(context, values.hash_type, call);
    },
  ),
  rpc("invalidateblock", CATEGORY, "treats a block as invalid", { blockhash }, (context, values) =>
    markBlock(context, values.blockhash, "invalidate"),
  ),
  rpc("reconsiderblock", CATEGORY, "undoes invalidateblock", { blockhash }, (context, values) =>
    markBlock(context, values.blockhash, "reconsider"),
  ),
  rpc("preciousblock", CATEGORY, "prefers a block to others with as much work", { blockhash }, (context, values) =>
    markBlock(context, values.blockhash, "prefer"),
  ),
  ...pruningMethods,
  ...waitMethods,
];
