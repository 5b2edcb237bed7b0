/** Decides what the committer signs next. Pure: `settle.ts` records the decision first, and then sends it. */
import { areEqual } from "@coracle/evm";
import { generationOf } from "../leader/lineage.ts";
import { isSame, type Ledger, usableCoins } from "./ledger.ts";
import { type End, type Entry, hasRoom, type Line, newFunds, type Post, type Recorded, sizeOf } from "./line.ts";
import type { Pair } from "./pair.ts";
import {
  commitOutput,
  type Fee,
  type Funds,
  type Signed,
  signCommit,
  signReveal,
  type Wallet,
  walletAt,
} from "./sign.ts";

export interface Situation {
  readonly ledger: Ledger;
  readonly line: Line;
  readonly wallet: Wallet;
  /** In satoshis per virtual byte: the rate that Bitcoin requires now, and the highest one allowed. */
  readonly feeRate: number;
  readonly maxFeeRate: number;
  /** The first unconfirmed transaction has waited for too many blocks. */
  readonly isStuck: boolean;
  /** The transaction that Bitcoin refuses. */
  readonly refused?: Refusal | undefined;
  /** What to publish after the line's end. Undefined while nothing is due. */
  readonly next: Post | undefined;
  /** The pair that is recorded for that position, but does not continue the line. */
  readonly earlier: Pair | undefined;
  /** The coins that should pay for the first commitment have been missing from the chain for a long time. */
  readonly isFundingLost: boolean;
}

export interface Refusal {
  readonly entry: Entry;
  readonly transaction: Signed;
  readonly reason: string;
}

/** Undefined if there is nothing to do. */
export type Decision = Signing | { readonly problem: string; readonly isFundingUnavailable?: true } | undefined;

export interface Signing extends Recorded {
  /** The output that the pair continues from. */
  readonly from: End | undefined;
}

/** A position on the line, with what is to be published there, and the pair that was signed for it before. */
interface Slot extends Pick<Signing, "post" | "from"> {
  readonly pair: Pair | undefined;
}

/**
 * By how much to raise the fee rate. A replacement must pay the old fee, plus at least one satoshi for each of its own
 * virtual bytes.
 */
const RAISE = 1.5;
/** Bitcoin Core takes a transaction that pays over 10,000 satoshis for each virtual byte for a mistake. */
const MAX_OWN_RATE = 9_000;
/** The virtual bytes of a pair besides its script, if its commit spends the most coins that it may. */
const MAX_PAIR_OVERHEAD = 1_500;

export function decide(situation: Situation): Decision {
  if (situation.refused) return afterRefusal(situation, situation.refused);
  return (situation.isStuck ? raised(situation) : undefined) ?? nextPost(situation);
}

/** Whether the line ends with the commit of this post. */
export const isCommitted = (post: Post, end: End | undefined, wallet: Wallet): boolean =>
  end?.commits !== undefined && areEqual(commitOutput(post, wallet), end.commits);

const atRate =
  (rate: number): Fee =>
  (size) =>
    BigInt(Math.ceil(size * rate));

const batchOf = ({ post }: Pick<Slot, "post">): bigint => post.commitment.batch.number;

function afterRefusal(situation: Situation, { entry, transaction, reason }: Refusal): Decision {
  const [batch, { pair }] = [batchOf(entry), entry];
  if (!/fee not met|insufficient fee/.test(reason))
    return { problem: `Bitcoin refuses transaction ${transaction.id} of batch ${batch}: ${reason}` };
  const paid = Number(transaction.fee) / transaction.size;
  const rate = Math.min(situation.maxFeeRate, Math.max(situation.feeRate, paid * RAISE));
  if (rate <= paid)
    return {
      problem: `Batch ${batch} waits: Bitcoin wants higher fees than ${situation.maxFeeRate} satoshis for each virtual byte, which is the most allowed.`,
    };
  // A commit may have to outbid a conflicting transaction with all that follows it. Its reveal, which is far larger, need not.
  if (transaction === pair.commit) return wholePair(situation, entry, rate);
  return withReveal(situation, entry, pair.commit, commitOf(pair.reveal), atRate(rate)) ?? anew(situation, entry);
}

/**
 * Raises the fee of the last reveal so that it pays for all unconfirmed transactions before it. Miners then take them
 * together.
 */
function raised(situation: Situation): Decision {
  const { line, feeRate, maxFeeRate } = situation;
  const last = line.entries.at(-1);
  if (!last) return undefined;
  const { reveal, commit } = last.pair;
  const waiting = line.entries.flatMap((entry) => entry.waiting);
  const size = sizeOf(waiting);
  const paid = waiting.reduce((sum, each) => sum + each.fee, 0n);
  const rate = Math.min(maxFeeRate, Math.max(feeRate, (Number(paid) / size) * RAISE));
  const [wanted, highest] = [atRate(rate)(size) - paid + reveal.fee, atRate(MAX_OWN_RATE)(reveal.size)];
  const fee = wanted < highest ? wanted : highest;
  if (fee < reveal.fee + BigInt(reveal.size)) return undefined;
  return withReveal(situation, last, commit, commitOf(reveal), () => fee);
}

function nextPost(situation: Situation): Decision {
  const { line, next: post, earlier, wallet, feeRate } = situation;
  const { end } = line;
  if (!post || !hasRoom(line, post.script.length / 4 + MAX_PAIR_OVERHEAD)) return undefined;
  const slot = { post, from: end, pair: earlier };
  if (end && isCommitted(post, end, wallet))
    return withReveal(situation, slot, earlier?.commit, end, atRate(feeRate)) ?? anew(situation, slot);
  if (!end?.commits || end.leaf) return wholePair(situation, slot, feeRate);
  return {
    problem: `Transaction ${end.txid} spent the committer's coins, and is none of its own. Another program must have used its key.`,
  };
}

/** The commit has too few coins for its reveal. Once it is in a block, another commit can spend it, and add coins. */
const anew = (situation: Situation, slot: Slot): Decision =>
  slot.from?.leaf ? wholePair(situation, slot, situation.feeRate) : withoutCoins(situation, slot);

/** `rate` is that of the commit. */
function wholePair(situation: Situation, slot: Slot, rate: number): Decision {
  const { ledger, line, wallet, feeRate, isFundingLost } = situation;
  const { from, post, pair } = slot;
  const before = pair?.commit?.inputs ?? [];
  // Spend the same coins as the earlier version, so that only one of the two can be confirmed.
  const same = usableCoins(ledger, from).filter((coin) => !coin.spentAt && before.some((input) => isSame(input, coin)));
  if (!from && before.length > 0 && same.length === 0 && !isFundingLost)
    return {
      isFundingUnavailable: true,
      problem: `A reorganisation took back the payment ${before[0]?.txid} that the first commitment spends. The committer waits for it to be mined again.`,
    };
  const others = newFunds(ledger, line, from).filter((coin) => !same.some((each) => isSame(each, coin)));
  const funds = [...(from ? [from] : []), ...same, ...others];
  const commit = funds.length > 0 ? signCommit(funds, post, wallet, atRate(rate)) : undefined;
  const committed = commit && { txid: commit.id, index: 0, value: commit.value };
  const signing = committed && withReveal(situation, slot, commit, committed, atRate(feeRate));
  return signing ?? withoutCoins(situation, slot);
}

/** Undefined if the commit has too few coins. */
function withReveal(
  { wallet }: Situation,
  { post, from }: Slot,
  commit: Signed | undefined,
  committed: Funds,
  fee: Fee,
): Signing | undefined {
  const reveal = signReveal(committed, post, walletAt(wallet, generationOf(post.commitment.lineage)), fee);
  return reveal && { post, from, pair: { commit, reveal } };
}

/** The output that the reveal spends. */
const commitOf = ({ inputs: [input], value, fee }: Signed): Funds => ({
  txid: input?.txid ?? "",
  index: input?.index ?? 0,
  value: value + fee,
});

function withoutCoins({ wallet, ledger }: Situation, slot: Slot): Decision {
  const hint = usableCoins(ledger, slot.from).some(({ spentAt }) => !spentAt)
    ? ` Those that came lately count after ${ledger.confirmations} blocks, or after 100 if they were mined.`
    : "";
  return {
    problem: `Batch ${batchOf(slot)} waits: the committer has no coins. Send some to ${wallet.address}.${hint}`,
  };
}
