/**
 * Decides which commit and reveal transactions the committer signs next to publish batches on Bitcoin, including fee
 * bumps. Each spends the previous one, forming the "commitment chain". Pure: `submitter.ts` records and sends them.
 */
import { areEqual } from "@coracle/evm";
import { generationOf } from "../leader/key-history.ts";
import type { CommitRevealPair } from "./commit-reveal.ts";
import { type CommitterLedger, isSameOutpoint, MAX_COINS, usableCoins } from "./ledger.ts";
import {
  type ChainEnd,
  hasRoom,
  type Inscription,
  newFunds,
  type PendingChain,
  type PendingInscription,
  type SignedInscription,
  sizeOf,
} from "./pending-chain.ts";
import {
  commitOutput,
  type FeeForSize,
  type SignedTransaction,
  type SpendableOutput,
  signCommit,
  signReveal,
  type Wallet,
  walletAt,
} from "./sign.ts";

export interface DecisionInput {
  readonly ledger: CommitterLedger;
  readonly pending: PendingChain;
  readonly wallet: Wallet;
  /** In satoshis per virtual byte: the rate that Bitcoin requires now, and the highest one allowed. */
  readonly feeRate: number;
  readonly maxFeeRate: number;
  /** The first unconfirmed transaction has waited for too many blocks. */
  readonly isStuck: boolean;
  /** The transaction that Bitcoin refuses. */
  readonly refused?: Refusal | undefined;
  /** What to publish after the commitment chain's end. Undefined while nothing is due. */
  readonly next: Inscription | undefined;
  /** The pair that is recorded for that position, but does not continue the commitment chain. */
  readonly earlier: CommitRevealPair | undefined;
  /** The coins that should pay for the first commitment have been missing from the chain for a long time. */
  readonly isFundingLost: boolean;
}

export interface Refusal {
  readonly entry: PendingInscription;
  readonly transaction: SignedTransaction;
  readonly reason: string;
}

/** Undefined if there is nothing to do. */
export type Decision = SignDecision | { readonly problem: string; readonly isFundingUnavailable?: true } | undefined;

export interface SignDecision extends SignedInscription {
  /** The output that the pair continues from. */
  readonly from: ChainEnd | undefined;
}

/** A position on the commitment chain, what to publish there, and the pair that was signed for it before. */
interface ChainPosition extends Pick<SignDecision, "inscription" | "from"> {
  readonly pair: CommitRevealPair | undefined;
}

/** By BIP 125, a replacement must pay the old fee plus at least one satoshi for each of its own virtual bytes. */
const FEE_BUMP_FACTOR = 1.5;
/** Bitcoin Core rejects a fee rate above 10,000 sat/vB as a mistake. */
const MAX_REVEAL_FEE_RATE = 9_000;
/** The virtual size of a pair without its script, if the commit spends `MAX_NEW_COINS`. */
const MAX_PAIR_OVERHEAD = 1_500;
const MAX_NEW_COINS = 20;
const INPUT_SIZE = 58;

/** The commit that publishes a rotation is the last one that spends coins of the old key. */
const movesToNewKey = ({ commitment }: Inscription, from: ChainEnd | undefined): boolean =>
  generationOf(commitment.keyHistory) > (from?.generation ?? 0);

export function decide(state: DecisionInput): Decision {
  if (state.refused) return afterRefusal(state, state.refused);
  return (state.isStuck ? bumpFee(state) : undefined) ?? nextInscription(state);
}

export const endsWithCommit = (inscription: Inscription, end: ChainEnd | undefined, wallet: Wallet): boolean =>
  end?.commitScript !== undefined && areEqual(commitOutput(inscription, wallet), end.commitScript);

const feeAtRate =
  (rate: number): FeeForSize =>
  (size) =>
    BigInt(Math.ceil(size * rate));

const batchNumberOf = ({ inscription }: Pick<ChainPosition, "inscription">): bigint =>
  inscription.commitment.batch.number;

function afterRefusal(state: DecisionInput, { entry, transaction, reason }: Refusal): Decision {
  const [batch, { pair }] = [batchNumberOf(entry), entry];
  if (!/fee not met|insufficient fee/.test(reason))
    return { problem: `Bitcoin refuses transaction ${transaction.id} of batch ${batch}: ${reason}` };
  const paidRate = Number(transaction.fee) / transaction.size;
  const rate = Math.min(state.maxFeeRate, Math.max(state.feeRate, paidRate * FEE_BUMP_FACTOR));
  if (rate <= paidRate)
    return {
      problem: `Batch ${batch} waits: Bitcoin wants higher fees than ${state.maxFeeRate} satoshis for each virtual byte, which is the most allowed.`,
    };
  // A commit may have to outbid a conflicting transaction and all its descendants. The far larger reveal need not.
  if (transaction === pair.commit) return signPair(state, entry, rate);
  return (
    signRevealOf(state, entry, pair.commit, spentOutputOf(pair.reveal), feeAtRate(rate)) ?? signNewCommit(state, entry)
  );
}

/** Child pays for parent: raises the last reveal's fee so that it pays for all its unconfirmed ancestors. */
function bumpFee(state: DecisionInput): Decision {
  const { pending, feeRate, maxFeeRate } = state;
  const last = pending.entries.at(-1);
  if (!last) return undefined;
  const { reveal, commit } = last.pair;
  const waiting = pending.entries.flatMap((entry) => entry.waiting);
  const size = sizeOf(waiting);
  const paidFees = waiting.reduce((sum, each) => sum + each.fee, 0n);
  const rate = Math.min(maxFeeRate, Math.max(feeRate, (Number(paidFees) / size) * FEE_BUMP_FACTOR));
  const [targetFee, maxFee] = [
    feeAtRate(rate)(size) - paidFees + reveal.fee,
    feeAtRate(MAX_REVEAL_FEE_RATE)(reveal.size),
  ];
  const fee = targetFee < maxFee ? targetFee : maxFee;
  if (fee < reveal.fee + BigInt(reveal.size)) return undefined;
  return signRevealOf(state, last, commit, spentOutputOf(reveal), () => fee);
}

function nextInscription(state: DecisionInput): Decision {
  const { pending, next: inscription, earlier, wallet, feeRate } = state;
  const { end } = pending;
  if (!inscription) return undefined;
  const overhead = MAX_PAIR_OVERHEAD + (movesToNewKey(inscription, end) ? MAX_COINS * INPUT_SIZE : 0);
  // The script is in the witness, where a byte counts as a quarter of a virtual byte.
  if (!hasRoom(pending, inscription.script.length / 4 + overhead)) return undefined;
  const position = { inscription, from: end, pair: earlier };
  if (end && endsWithCommit(inscription, end, wallet))
    return signRevealOf(state, position, earlier?.commit, end, feeAtRate(feeRate)) ?? signNewCommit(state, position);
  // If the chain ends in another commit, a new one can spend it only by its key path, which needs `leaf`.
  if (!end?.commitScript || end.leaf) return signPair(state, position, feeRate);
  return {
    problem: `Transaction ${end.txid} spent the committer's coins, and is none of its own. Another program must have used its key.`,
  };
}

/** For a commit whose value can't pay its reveal. Once it is mined, another commit can spend it and add coins. */
const signNewCommit = (state: DecisionInput, position: ChainPosition): Decision =>
  position.from?.leaf ? signPair(state, position, state.feeRate) : noCoinsProblem(state, position);

/** Signs a new commit and its reveal. `rate` is the commit's fee rate. */
function signPair(state: DecisionInput, position: ChainPosition, rate: number): Decision {
  const { ledger, pending, wallet, feeRate, isFundingLost } = state;
  const { from, inscription, pair } = position;
  const earlierInputs = pair?.commit?.inputs ?? [];
  // Spend the same coins as the earlier version, so that only one of the two can be confirmed.
  const reusedCoins = usableCoins(ledger, from).filter(
    (coin) => !coin.spentAt && earlierInputs.some((input) => isSameOutpoint(input, coin)),
  );
  if (!from && earlierInputs.length > 0 && reusedCoins.length === 0 && !isFundingLost)
    return {
      isFundingUnavailable: true,
      problem: `A reorganisation took back the payment ${earlierInputs[0]?.txid} that the first commitment spends. The committer waits for it to be mined again.`,
    };
  const isSwept = ({ value }: SpendableOutput) =>
    movesToNewKey(inscription, from) && value > feeAtRate(rate)(INPUT_SIZE);
  const newCoins = newFunds(ledger, pending, from)
    .filter((coin, index) => index < MAX_NEW_COINS || isSwept(coin))
    .filter((coin) => !reusedCoins.some((each) => isSameOutpoint(each, coin)));
  const funds = [...(from ? [from] : []), ...reusedCoins, ...newCoins];
  const commit = funds.length > 0 ? signCommit(funds, inscription, wallet, feeAtRate(rate)) : undefined;
  const committed = commit && { txid: commit.id, index: 0, value: commit.value };
  const decision = committed && signRevealOf(state, position, commit, committed, feeAtRate(feeRate));
  return decision ?? noCoinsProblem(state, position);
}

/** Undefined if the commit has too few coins. */
function signRevealOf(
  { wallet }: DecisionInput,
  { inscription, from }: ChainPosition,
  commit: SignedTransaction | undefined,
  committed: SpendableOutput,
  fee: FeeForSize,
): SignDecision | undefined {
  const reveal = signReveal(
    committed,
    inscription,
    walletAt(wallet, generationOf(inscription.commitment.keyHistory)),
    fee,
  );
  return reveal && { inscription, from, pair: { commit, reveal } };
}

/** The output that the reveal spends. */
const spentOutputOf = ({ inputs: [input], value, fee }: SignedTransaction): SpendableOutput => ({
  txid: input?.txid ?? "",
  index: input?.index ?? 0,
  value: value + fee,
});

function noCoinsProblem({ wallet, ledger }: DecisionInput, position: ChainPosition): Decision {
  const hint = usableCoins(ledger, position.from).some(({ spentAt }) => !spentAt)
    ? ` Those that came lately count after ${ledger.confirmations} blocks, or after 100 if they were mined.`
    : "";
  return {
    problem: `Batch ${batchNumberOf(position)} waits: the committer has no coins. Send some to ${wallet.address}.${hint}`,
  };
}
