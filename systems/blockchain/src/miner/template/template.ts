/** Creates block templates. They determine everything about a block except its nonce and the script that it pays. */
import type { ChainView } from "../../chain/types.ts";
import { nextBits } from "../../consensus/difficulty.ts";
import { MAX_BLOCK_SIG_OP_COST, MAX_BLOCK_WEIGHT } from "../../consensus/limits.ts";
import { isActiveAt } from "../../consensus/soft-forks.ts";
import { blockSubsidy } from "../../consensus/subsidy.ts";
import type { Mempool } from "../../mempool/types.ts";
import type { Block } from "../../primitives/block.ts";
import { zeroHash } from "../../primitives/hash.ts";
import { prepareMerkle, witnessCommitment, witnessCommitmentScript } from "../../primitives/merkle.ts";
import { type Transaction, txid } from "../../primitives/transaction.ts";
import { pushNumber, pushOf } from "../../script/parse.ts";
import { inSlices, runToEnd, type Steps } from "../../time-slices.ts";
import type { BlockTemplate } from "../types.ts";
import { merkleBranch, rootOver } from "./merkle-branch.ts";
import { selectTransactions } from "./select.ts";

/** The weight assumed for the header and the coinbase. */
const HEADER_AND_COINBASE_WEIGHT = 4_000;
/** As in Bitcoin Core, twice as much stays free: mining pools pay many outputs in their coinbase. */
const RESERVED_WEIGHT = 2 * HEADER_AND_COINBASE_WEIGHT;
const RESERVED_SIGOPS = 400;
/** The default of Bitcoin Core's `-blockmintxfee`. */
const DEFAULT_MIN_FEE_RATE = 1_000;
/** BIP 9's version bits, with no soft fork signalled. */
const VERSION = 0x2000_0000;
const EXTRA_NONCE_BYTES = 8;

export interface TemplateDependencies {
  readonly chain: ChainView;
  /** Undefined for a block without transactions. */
  readonly pool: Mempool | undefined;
  readonly nowSeconds: number;
  /** As in `MinerOptions`. */
  readonly minFeeRate: number | undefined;
}

/** After this many attempts that the pool or the tip outdated, the template is built without yielding. */
const MAX_SLICED_ATTEMPTS = 3;

/** Yields to the event loop, and begins again if the tip moves or a selected transaction leaves the pool meanwhile. */
export async function createTemplate(deps: TemplateDependencies): Promise<BlockTemplate> {
  const { chain, pool } = deps;
  for (let attempt = 0; attempt < MAX_SLICED_ATTEMPTS; attempt++) {
    const [{ tip }, sequence] = [chain, pool?.sequence];
    const template = await inSlices(templateSteps(deps));
    const isIntact = pool?.sequence === sequence || template.entries.every((entry) => pool?.get(entry.txid) === entry);
    if (chain.tip === tip && isIntact) return template;
  }
  return runToEnd(templateSteps(deps));
}

function* templateSteps({ chain, pool, nowSeconds, minFeeRate }: TemplateDependencies): Steps<BlockTemplate> {
  const allowsWitness = isActiveAt(chain.network.softForks, "segwit", chain.tip.height + 1);
  const blockLimits = {
    weight: MAX_BLOCK_WEIGHT - RESERVED_WEIGHT,
    sigopCost: MAX_BLOCK_SIG_OP_COST - RESERVED_SIGOPS,
    allowsWitness,
    minFeeRate: minFeeRate ?? Math.min(DEFAULT_MIN_FEE_RATE, pool?.info().minRelayFeeRate ?? 0),
  };
  const emptySelection = { entries: [], fees: 0, weight: 0, sigopCost: 0 };
  if (pool) yield* pool.rank();
  const selection = pool ? yield* selectTransactions(pool, blockLimits) : emptySelection;
  const { tip, network } = chain;
  const height = tip.height + 1;
  const coinbaseValue = blockSubsidy(network, height) + selection.fees;
  const transactions = selection.entries.map(({ tx }) => tx);
  const body = yield* createBody({ height, coinbaseValue, transactions, allowsWitness });
  const minTime = chain.medianTimePast(tip) + 1;
  const time = Math.max(minTime, nowSeconds);
  const header = { version: VERSION, previous: tip.hash, time, bits: nextBits(network, tip), nonce: 0 };
  return {
    ...header,
    ...selection,
    height,
    minTime,
    coinbaseValue,
    weight: selection.weight + HEADER_AND_COINBASE_WEIGHT,
    commitmentScript: body.commitmentScript,
    coinbase: body.coinbase,
    block: (script, extraNonce) => withHeader(header, body.of(script, extraNonce)),
  };
}

interface Content {
  readonly merkleRoot: Buffer;
  readonly transactions: readonly Transaction[];
}

const withHeader = (header: Omit<Block["header"], "merkleRoot">, { merkleRoot, transactions }: Content): Block => ({
  header: { ...header, merkleRoot },
  transactions,
});

export interface BodyOptions {
  readonly height: number;
  readonly coinbaseValue: number;
  readonly transactions: readonly Transaction[];
  readonly allowsWitness?: boolean;
}

/** Prepares a block's body. `of` adds a coinbase for a script and an extra nonce, and computes the merkle root. */
export function* createBody({ height, coinbaseValue, transactions, allowsWitness = true }: BodyOptions) {
  yield* prepareMerkle(transactions.length + 1);
  // The witness commitment counts the coinbase as zero, so any coinbase will do to compute it.
  const placeholderCoinbase = coinbaseOf(height, [], 0);
  const commitmentScript = witnessCommitmentScript(witnessCommitment([placeholderCoinbase, ...transactions]));
  yield;
  const branch = yield* merkleBranch(transactions.map(txid));
  const coinbase = (script: Buffer, extraNonce: number): Transaction =>
    coinbaseOf(
      height,
      [
        { value: coinbaseValue, script },
        { value: 0, script: commitmentScript },
      ],
      extraNonce,
      allowsWitness,
    );
  const of = (script: Buffer, extraNonce: number): Content => {
    const first = coinbase(script, extraNonce);
    return { merkleRoot: rootOver(txid(first), branch), transactions: [first, ...transactions] };
  };
  return { commitmentScript, coinbase, of };
}

function coinbaseOf(
  height: number,
  outputs: Transaction["outputs"],
  extraNonce: number,
  hasWitness = true,
): Transaction {
  const extra = Buffer.alloc(EXTRA_NONCE_BYTES);
  extra.writeBigUInt64LE(BigInt(extraNonce));
  const script = Buffer.concat([pushNumber(height), pushOf(extra)]);
  const prevout = { hash: zeroHash, index: 0xffff_ffff };
  return {
    version: 2,
    inputs: [{ prevout, script, sequence: 0xffff_ffff, witness: hasWitness ? [zeroHash] : [] }],
    outputs,
    lockTime: 0,
  };
}
