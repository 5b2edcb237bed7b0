/**
 * The consensus checks of a block that don't need the UTXO set.
 *
 * The order matters. Anyone can alter the transactions or witnesses in a copy of a valid block without changing its
 * hash. So the checks that find such changes come first; only then may an error be held against the block's hash.
 */
import { type Block, blockBaseSize, blockWeight, hashTransactions } from "../primitives/block.ts";
import { sha256d } from "../primitives/hash.ts";
import { committedWitness, prepareMerkle, txMerkleRoot, witnessMerkleRoot } from "../primitives/merkle.ts";
import { hasWitness, isCoinbase, type Transaction } from "../primitives/transaction.ts";
import { pushNumber } from "../script/parse.ts";
import { legacySigOps } from "../script/sigops.ts";
import { ITEMS_PER_STEP, runToEnd, type Steps } from "../time-slices.ts";
import { type ChainNode, medianTimePast } from "./difficulty.ts";
import { MAX_BLOCK_SIG_OP_COST, MAX_BLOCK_WEIGHT, WITNESS_SCALE_FACTOR } from "./limits.ts";
import { isFinal } from "./locks.ts";
import { type Rejection, rejection } from "./rejection.ts";
import { isActiveAt, type SoftForkHeights } from "./soft-forks.ts";
import { checkTransaction } from "./transaction-checks.ts";

/** Caches the results of `precheckBlock`. Blocks are immutable, so the results stay true. */
const prechecked = new WeakMap<
  Block,
  { readonly failure: Rejection | undefined; readonly witnessRoot: Buffer | undefined }
>();

/** Does most of the work of `checkBlock` and `checkBlockOn` in steps, before they are called. */
export function* precheckBlock(block: Block): Steps<void> {
  yield* hashTransactions(block);
  yield* prepareMerkle(block.transactions.length);
  const failure = yield* checkBlockSteps(block);
  yield;
  const witnessRoot = !failure && committedWitness(block) ? witnessMerkleRoot(block.transactions) : undefined;
  prechecked.set(block, { failure, witnessRoot });
  yield;
}

/** The checks that need only the block. Proof of work is checked separately. */
export function checkBlock(block: Block): Rejection | undefined {
  const known = prechecked.get(block);
  return known ? known.failure : runToEnd(checkBlockSteps(block));
}

function* checkBlockSteps(block: Block): Steps<Rejection | undefined> {
  const mutated = checkMerkleRoot(block);
  if (mutated) return mutated;
  yield;
  const failure = checkSize(block) ?? checkCoinbase(block) ?? (yield* checkTransactions(block));
  return failure && { ...failure, blame: "content" };
}

function checkMerkleRoot({ header, transactions }: Block): Rejection | undefined {
  const { root, mutated } = txMerkleRoot(transactions);
  if (!root.equals(header.merkleRoot)) return rejection("bad-txnmrklroot", "hashMerkleRoot mismatch", "mutated");
  return mutated ? rejection("bad-txns-duplicate", "duplicate transaction", "mutated") : undefined;
}

function checkSize(block: Block): Rejection | undefined {
  const count = block.transactions.length;
  const isValid =
    count > 0 &&
    count * WITNESS_SCALE_FACTOR <= MAX_BLOCK_WEIGHT &&
    blockBaseSize(block) * WITNESS_SCALE_FACTOR <= MAX_BLOCK_WEIGHT;
  return isValid ? undefined : rejection("bad-blk-length", "no transactions or too many bytes");
}

function checkCoinbase({ transactions }: Block): Rejection | undefined {
  const [first, ...others] = transactions;
  if (first === undefined || !isCoinbase(first))
    return rejection("bad-cb-missing", "first transaction is not a coinbase");
  return others.some(isCoinbase) ? rejection("bad-cb-multiple", "more than one coinbase") : undefined;
}

function* checkTransactions({ transactions }: Block): Steps<Rejection | undefined> {
  let sigOps = 0;
  for (const [position, tx] of transactions.entries()) {
    if (position % ITEMS_PER_STEP === 0) yield;
    const failure = checkTransaction(tx);
    if (failure !== undefined) return failure;
    sigOps += legacySigOps(tx);
  }
  return sigOps * WITNESS_SCALE_FACTOR > MAX_BLOCK_SIG_OP_COST
    ? rejection("bad-blk-sigops", "out-of-bounds SigOpCount")
    : undefined;
}

/** The checks that need the ancestors: lock times, the coinbase's height, the witness commitment and the weight. */
export function checkBlockOn(block: Block, parent: ChainNode, softForks?: SoftForkHeights): Rejection | undefined {
  const height = parent.height + 1;
  // BIP 113 came with the relative locks. Before, a block's own time counted.
  const time = isActiveAt(softForks, "csv", height) ? medianTimePast(parent) : block.header.time;
  if (!block.transactions.every((tx) => isFinal(tx, height, time))) {
    return rejection("bad-txns-nonfinal", "a transaction's lock time is not over");
  }
  return (
    (isActiveAt(softForks, "bip34", height) ? checkHeight(block, height) : undefined) ??
    checkWitness(block, isActiveAt(softForks, "segwit", height)) ??
    checkWeight(block)
  );
}

/** BIP 34: the height makes every coinbase unique, and so its id. */
function checkHeight({ transactions }: Block, height: number): Rejection | undefined {
  const script = transactions[0]?.inputs[0]?.script;
  const expected = pushNumber(height);
  return script?.subarray(0, expected.length).equals(expected)
    ? undefined
    : rejection("bad-cb-height", "the coinbase does not begin with the block's height");
}

/** BIP 141. The block's hash does not cover witnesses, so whoever sent the block may have altered them. */
export function checkWitness(block: Block, isSegwit: boolean): Rejection | undefined {
  const committed = isSegwit ? committedWitness(block) : undefined;
  if (committed === undefined) {
    return block.transactions.some(hasWitness)
      ? rejection("unexpected-witness", "a witness without a commitment", "mutated")
      : undefined;
  }
  const stack = (block.transactions[0] as Transaction).inputs[0]?.witness ?? [];
  const [reserved] = stack;
  if (stack.length !== 1 || reserved?.length !== 32) {
    return rejection("bad-witness-nonce-size", "the reserved value is not 32 bytes", "mutated");
  }
  const root = prechecked.get(block)?.witnessRoot ?? witnessMerkleRoot(block.transactions);
  const actual = sha256d(Buffer.concat([root, reserved]));
  return actual.equals(committed)
    ? undefined
    : rejection("bad-witness-merkle-match", "witnesses differ from those committed to", "mutated");
}

/** Must run after the check of the witness commitment. Before that, anyone could have added weight to the witnesses. */
const checkWeight = (block: Block): Rejection | undefined =>
  blockWeight(block) > MAX_BLOCK_WEIGHT ? rejection("bad-blk-weight") : undefined;
