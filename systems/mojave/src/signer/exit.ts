/** A signer's answers to anybody who wants coins out without the sequencers. The decisions are in `exit/`. */
import { type Address, type Chain, fromHex, toHex } from "@coracle/evm";
import { schnorr } from "@noble/curves/secp256k1.js";
import { parseOutpoint, readTransaction } from "../bitcoin/block.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { vaultWith } from "../bridge/ledger/vaults.ts";
import { withoutSignatures } from "../bridge/transactions/wallet.ts";
import type { Cosigner } from "../custody/cosigner.ts";
import { orderOf } from "../custody/decide.ts";
import { inputsOf } from "../custody/inputs.ts";
import type { SignAnswer } from "../custody/protocol.ts";
import { custodyText } from "../custody/setting.ts";
import { MojaveError } from "../errors.ts";
import { whyNoTakeover } from "../exit/grounds.ts";
import { exitProposal, highestAffordableRate, oldestUnpaidBlock, whyLeaderComesFirst } from "../exit/payout.ts";
import { AT_HIGHEST_RATE, type ExitInfo, type ExitPlan, type ExitService, type Refusal } from "../exit/protocol.ts";
import { claimRates, whyNotAtRate } from "../exit/rates.ts";
import { bidAgainst, rateOf } from "../fees/rate.ts";
import { CONFIRMATION_TARGET } from "../fees/wait.ts";
import { type BitcoinFollower, NO_COMMITMENT } from "../node/from-bitcoin.ts";
import { isActive } from "../rules/rules.ts";
import { decodeTerms, hasConsent, type TakeoverTerms, takeoverId } from "../settlement/takeover.ts";
import type { SignerKey } from "./key.ts";

export interface ExitContext {
  readonly key: SignerKey;
  readonly bitcoin: Bitcoin;
  readonly cosigner: Cosigner;
  readonly follower: BitcoinFollower;
  readonly chain: Chain;
  readonly confirmations: number;
  readonly successor?: Address | undefined;
  /** The stray payments whose refunds its operator has approved. Default: none. */
  readonly approvedRefundIds?: () => readonly string[];
}

/** Runs the work while the signer's state stands still. It turns a `refused` error into a refusal. */
export type WithContext = <Answer>(
  work: (context: ExitContext) => Answer | Promise<Answer>,
) => Promise<Answer | Refusal>;

export const exitService = (withContext: WithContext): ExitService => ({
  info: () => withContext(infoOf),
  planPayout: (pricing) => withContext((context) => planPayout(context, pricing)),
  signPayout: (feeRate, txid) => withContext((context) => signPayout(context, feeRate, txid)),
  signTakeover: (terms, consent) => withContext((context) => signTakeover(context, terms, consent)),
});

function refuse(reason: string): never {
  throw new MojaveError("refused", reason);
}

const orRefuse = <Value extends object>(value: Value | string): Value =>
  typeof value === "string" ? refuse(value) : value;

function rollupOf({ cosigner: { view }, follower, chain }: ExitContext) {
  const progress = follower.progress ?? refuse(follower.lag ?? NO_COMMITMENT);
  const quorum =
    vaultWith(view.vaults, view.state.vaultScript)?.quorum ?? refuse("no vault of its CUSTODY has the coins");
  return { chainId: chain.reader.chainId, progress, quorum };
}

function infoOf(context: ExitContext): ExitInfo {
  const { chainId, progress, quorum } = rollupOf(context);
  return {
    chainId: String(chainId),
    first: toHex(progress.first),
    takeovers: progress.takeover?.number ?? 0,
    vault: custodyText(0, quorum.threshold, quorum.keys),
  };
}

/** `bid` is what this signer's node asks for the vault's next transaction, or to replace one that has missed a block. */
async function feesOf({ bitcoin, cosigner: { view } }: ExitContext) {
  const head = parseOutpoint(orderOf(view).coins[0]?.outpoint ?? refuse("the vault has no coins"));
  const waiting = await bitcoin.mempoolSpender(head);
  const market = await bitcoin.feeMarket(CONFIRMATION_TARGET);
  const bid = bidAgainst(market, waiting, view.maxFeeRate);
  return { head, waiting, bid, range: claimRates(market, bid, view.maxFeeRate) };
}

async function rateToPlan(context: ExitContext, pricing: unknown): Promise<number> {
  const { head, waiting, bid, range } = await feesOf(context);
  if (!waiting && (await context.bitcoin.isSpent(head))) refuse("the last payout waits for its confirmations");
  // Even if this node is content with a payout that has missed a block, the miners' may have refused it.
  const canOutbid = waiting && waiting.missedBlocks > 0 && range.max > rateOf(waiting);
  const isHighest = pricing === AT_HIGHEST_RATE && (bid !== undefined || canOutbid);
  const rate = isHighest ? (highestAffordableRate(context.cosigner.view, range) ?? bid) : bid;
  return rate ?? refuse(`the payout ${waiting && readTransaction(waiting.raw).id} waits for a block`);
}

function proposalAt({ cosigner, follower, approvedRefundIds }: ExitContext, feeRate: number) {
  const { height = 0 } = cosigner.status();
  const delay = follower.payoutLag ?? whyLeaderComesFirst(cosigner.view, height, approvedRefundIds?.() ?? []);
  return orRefuse(delay ?? exitProposal(cosigner.view, feeRate));
}

async function planPayout(context: ExitContext, pricing: unknown): Promise<ExitPlan> {
  const { cosigner } = context;
  const proposal = proposalAt(context, await rateToPlan(context, pricing));
  const transaction = orRefuse(cosigner.decide(proposal));
  const hashes = inputsOf(transaction, cosigner.view.vaults).map(({ hash }) => toHex(hash));
  return { ...proposal, unsigned: toHex(withoutSignatures(transaction).bytes), hashes };
}

async function signPayout(context: ExitContext, feeRate: unknown, txid: unknown): Promise<SignAnswer> {
  if (typeof feeRate !== "number" || typeof txid !== "string") refuse("it needs a fee rate and a txid");
  const refusal = whyNotAtRate(feeRate, (await feesOf(context)).range);
  return refusal ? { refusal } : context.cosigner.sign({ ...proposalAt(context, feeRate), txid });
}

function signTakeover(context: ExitContext, encoded: unknown, consent: unknown): SignAnswer {
  const { key, follower, cosigner, chain, successor, confirmations } = context;
  const terms = consentedTerms(encoded, consent) ?? refuse("it needs terms that the new key has signed");
  const rollup = rollupOf(context);
  // The rule has stopped all earlier releases. Their signers would go on paying for the old key's commitments.
  if (!isActive(chain, "takeover", rollup.progress.lastValid.block))
    refuse("the rollup has not switched on the rule takeover");
  // Other readers know the vault only by the activation message.
  if (follower.checker?.status.depositScript !== toHex(cosigner.view.state.vaultScript))
    refuse("the rollup's checks are off, or name another vault");
  const unpaidBlock = oldestUnpaidBlock(cosigner.view);
  const refusal = whyNoTakeover({ ...rollup, unpaidBlock, successor, confirmations }, terms);
  if (refusal) return { refusal };
  return {
    key: key.publicKey,
    signatures: [Buffer.from(schnorr.sign(takeoverId(terms), key.privateKey)).toString("hex")],
  };
}

function consentedTerms(encoded: unknown, consent: unknown): TakeoverTerms | undefined {
  try {
    const terms = decodeTerms(fromHex(String(encoded)));
    return hasConsent(terms, fromHex(String(consent))) ? terms : undefined;
  } catch {
    return undefined;
  }
}
