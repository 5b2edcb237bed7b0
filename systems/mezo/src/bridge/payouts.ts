/**
 * The Ethereum sidecar's part of a withdrawal: collects validators' signatures in a "claim" (`claims.ts`), and calls
 * the bridge contract once there are enough. The contract checks each signature, and pays each sequence number once.
 * Nothing is persisted: validators keep asking until a payout is final. They are answered from memory, and their
 * requests start a background "round" of calls to Ethereum, so a slow provider only makes rounds longer.
 */
import { areEqual, type Bytes, toHex } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import { MezoError, messageOf } from "../errors.ts";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { ecdsa, handoverDigest, type PayoutContract, type SignatureScheme, withdrawalDigest } from "./attestation.ts";
import { nextBatch, PayoutClaim, progressOf } from "./claims.ts";
import { DEFAULT_MAX_FEE_GWEI } from "./fees.ts";
import { SignerHandovers } from "./handovers.ts";
import { type ContractState, PAID_TO_SOMEBODY, type PayoutChain, type PayoutJob, UNPAID } from "./payout-chain.ts";
import { type PayoutStatus, type PayoutsReport, type PayoutsRequest, pagesOf, type Signers } from "./payout-report.ts";
import { PayoutRpc, type PayoutRpcOptions } from "./payout-rpc.ts";
import { PayoutSearch } from "./payout-search.ts";
import { PayoutSender } from "./payout-sender.ts";

export type PayoutsOptions = (PayoutRpcOptions | { readonly chain: PayoutChain }) & {
  readonly logger: Pick<Logger, "info" | "warn">;
  /** The highest fee for a unit of gas, in wei. Default: 200 gwei. */
  readonly maxFee?: bigint;
  /** The shortest time between the beginnings of two rounds. Default: 0. */
  readonly intervalMs?: number;
  /** Returns the id of the chain that deposits are read from, if it is known. Default: that of the first answer. */
  readonly chainId?: () => number | undefined;
  /** Returns why the provider's newest block is too old, if it is. Payouts sent there may never be mined. */
  readonly staleness?: () => string | undefined;
  readonly scheme?: SignatureScheme;
  /** Returns milliseconds that never go back. */
  readonly now?: () => number;
};

/** About 100 MB. Further withdrawals stay unknown until there is room. */
const MAX_CLAIMS = 50_000;
/** Maximum number of candidate signers that fit in one `eth_call` result, beside a page of withdrawals. */
const MAX_CANDIDATES = 200;
/** A claim is forgotten after nobody has asked about it for this long. */
const CLAIM_TTL_MS = 60_000;
/** A signer counts as silent after this time. Validators normally sign within seconds. */
const SIGNING_MS = 120_000;
/** Maximum number of batches to simulate per round, while every payout in them fails. */
const MAX_DRY_RUNS = 10;

const UNKNOWN: PayoutStatus = { state: "unknown", waitsFor: "", needsSignature: false };

export class Payouts {
  readonly #options: PayoutsOptions;
  readonly #chain: PayoutChain;
  readonly #scheme: SignatureScheme;
  readonly #now: () => number;
  readonly #sender: PayoutSender;
  readonly #search: PayoutSearch;
  readonly #handovers = new SignerHandovers();
  readonly #claims = new Map<string, PayoutClaim>();
  /** Possible signers of a version 1 contract, which can't list them, and whether each was checked with it. */
  readonly #candidates = new Map<string, boolean>();
  #state: ContractState | undefined;
  #finalSigners: Signers | undefined;
  #finalBlock = 0;
  #failure: string | undefined;
  #round: Promise<void> | undefined;
  #nextRoundAt = Number.NEGATIVE_INFINITY;
  /** When each of the contract's signers was last heard from. Validators ask every few seconds. */
  readonly #heardAt = new Map<string, number>();
  readonly #startedAt: number;

  constructor(options: PayoutsOptions) {
    const { maxFee = BigInt(DEFAULT_MAX_FEE_GWEI) * 10n ** 9n, logger } = options;
    this.#options = options;
    this.#chain = "chain" in options ? options.chain : new PayoutRpc(options);
    this.#scheme = options.scheme ?? ecdsa;
    this.#now = options.now ?? (() => performance.now());
    this.#sender = new PayoutSender(this.#chain, maxFee, logger);
    this.#search = new PayoutSearch({ logs: (lowestBlock, to) => this.#verifiedLogs(lowestBlock, to) }, this.#now);
    this.#startedAt = this.#now();
  }

  /** Why withdrawals can't be paid, and what to do. */
  get problems(): readonly string[] {
    const all = [this.#failure, this.#options.staleness?.(), this.#sender.problem, this.#lackOfSignatures()];
    return all.filter((problem) => problem !== undefined);
  }

  /** Resolves when the round that is under way has ended. */
  async idle(): Promise<void> {
    await this.#round;
  }

  /** Returns the contract that pays. Waits for Ethereum only the first time. */
  async contract(): Promise<PayoutContract> {
    if (!this.#state) await this.#startRound();
    if (this.#state) return this.#state.payoutContract;
    throw new MezoError("unreachable", this.#failure ?? "The bridge's contract has not been read yet.");
  }

  /** Stores a validator's signatures, and returns its withdrawals' status. Signatures of non-signers are ignored. */
  exchange({ signer, validators, withdrawals, handover }: PayoutsRequest): PayoutsReport {
    this.#addCandidates(signer === undefined ? validators : [signer, ...validators]);
    const state = this.#state;
    if (signer && state?.signers.accounts.includes(signer)) this.#heardAt.set(signer, this.#now());
    if (handover && state) {
      const from = this.#scheme.signerOf(handoverDigest(handover, state.payoutContract), handover.signature);
      if (from !== undefined) this.#handovers.add(handover, from, state.signers, this.#now());
    }
    const statuses = withdrawals.map(({ signature, ...withdrawal }) => {
      const claim = this.#claimOf(withdrawal);
      if (claim && signature) this.#addSignature(claim, this.#signerOf(withdrawal, signature), signature);
      return claim ? this.#statusOf(claim, signer) : UNKNOWN;
    });
    void this.#startRound();
    const areCandidatesChecked = validators.every((account) => this.#candidates.get(account) !== false);
    const signers = areCandidatesChecked ? { signers: state?.signers, finalSigners: this.#finalSigners } : {};
    return { statuses, ...signers, ...this.#signerLiveness(), problems: this.problems };
  }

  /**
   * Takes a signature from a validator of an older version. Resolves with whether the sequence number is paid in a
   * final block, to any recipient: until then, such a validator resends the same 50 withdrawals and signs no others.
   * Rejects with MezoError `invalid` if the contract would not accept the signature.
   */
  async attest(withdrawal: Withdrawal, signature: Bytes): Promise<boolean> {
    await this.contract();
    const signer = this.#signerOf(withdrawal, signature);
    if (signer !== undefined) this.#addCandidates([signer]);
    const isUnchecked = signer !== undefined && this.#candidates.get(signer) === false;
    if (!isUnchecked && !this.#state?.signers.accounts.includes(signer ?? ""))
      throw new MezoError("invalid", `The bridge's contract knows no validator ${signer ?? "with this signature"}.`);
    const claim = this.#claimOf(withdrawal);
    if (claim) this.#addSignature(claim, signer, signature);
    void this.#startRound();
    return claim?.isSettled ?? false;
  }

  #addCandidates(accounts: readonly string[]): void {
    // Only version 1 of the contract lacks `mezoChainId`. Later ones list their signers.
    if (this.#state?.payoutContract.mezoChainId !== undefined) return;
    for (const account of accounts) if (!this.#candidates.has(account)) this.#candidates.set(account, false);
    const signers = this.#state?.signers.accounts ?? [];
    for (const account of this.#candidates.keys())
      if (this.#candidates.size > MAX_CANDIDATES && !signers.includes(account)) this.#candidates.delete(account);
  }

  #claimOf(withdrawal: Withdrawal): PayoutClaim | undefined {
    const key = `${withdrawal.sequence} ${toHex(withdrawal.recipient)} ${withdrawal.amount}`;
    if (!this.#claims.has(key) && this.#claims.size < MAX_CLAIMS)
      this.#claims.set(key, new PayoutClaim(withdrawal, this.#now()));
    const claim = this.#claims.get(key);
    if (claim) claim.askedAt = this.#now();
    return claim;
  }

  #signerOf(withdrawal: Withdrawal, signature: Bytes): string | undefined {
    return this.#state && this.#scheme.signerOf(withdrawalDigest(withdrawal, this.#state.payoutContract), signature);
  }

  #addSignature(claim: PayoutClaim, signer: string | undefined, signature: Bytes): void {
    if (signer === undefined || !this.#state?.signers.accounts.includes(signer)) return;
    this.#heardAt.set(signer, this.#now());
    claim.signatures.set(signer, signature);
  }

  #statusOf(claim: PayoutClaim, signer = ""): PayoutStatus {
    const signers = this.#state?.signers;
    const { job, hash } = this.#sender.sent ?? {};
    const isSent =
      job && "payouts" in job && job.payouts.some(({ sequence }) => sequence === claim.withdrawal.sequence);
    const problem = this.#failure ?? this.#sender.problem;
    const needsSignature = claim.isOpen && !claim.signatures.has(signer) && !!signers?.accounts.includes(signer);
    return { ...progressOf(claim, { signers, sentIn: isSent ? hash : undefined, problem }), needsSignature };
  }

  #signerLiveness(): { readonly active: readonly string[]; readonly silent: readonly string[] } {
    const [accounts, since] = [this.#state?.signers.accounts ?? [], this.#now() - SIGNING_MS];
    return {
      active: accounts.filter((account) => (this.#heardAt.get(account) ?? since) > since),
      silent: accounts.filter((account) => (this.#heardAt.get(account) ?? this.#startedAt) <= since),
    };
  }

  #lackOfSignatures(): string | undefined {
    const [signers, now] = [this.#state?.signers, this.#now()];
    if (!signers) return undefined;
    const advice = "Each needs its node running, with its account's key in keyring-file and keyring_password.txt.";
    if (this.#handovers.isStalled(signers, now))
      return `The contract's signers can't follow the pool: too few of the present or of the new ones sign. ${advice}`;
    const { active, silent } = this.#signerLiveness();
    if (active.length >= signers.threshold) return undefined;
    for (const claim of this.#claims.values())
      if (claim.isOpen && now - claim.firstAskedAt > SIGNING_MS && claim.signatureCount(signers) < signers.threshold)
        return `Only ${claim.signatureCount(signers)} of the contract's signers sign withdrawals, and it needs ${signers.threshold}. Not heard from: ${silent.join(", ")}. ${advice}`;
    return undefined;
  }

  /** Begins a round, unless one is under way or it is too early. Never rejects. */
  #startRound(): Promise<void> | undefined {
    if (this.#round || this.#now() < this.#nextRoundAt) return this.#round;
    this.#nextRoundAt = this.#now() + (this.#options.intervalMs ?? 0);
    const before = this.problems.length;
    const end = (failure: string | undefined): void => {
      [this.#failure, this.#round] = [failure, undefined];
      const { problems } = this;
      if (problems.length > before)
        this.#options.logger.warn("withdrawals can't be paid", { reason: problems.join(" ") });
    };
    this.#round = this.#runRound().then(
      () => end(undefined),
      (error: unknown) => end(messageOf(error)),
    );
    return this.#round;
  }

  async #runRound(): Promise<void> {
    const [block, final] = await Promise.all([this.#chain.block("latest"), this.#chain.block("finalized")]);
    if (!block) throw new MezoError("invalid", "The Ethereum node has no block.");
    for (const [key, { askedAt }] of this.#claims) if (this.#now() - askedAt > CLAIM_TTL_MS) this.#claims.delete(key);
    const claims = [...this.#claims.values()].filter(({ isSettled }) => !isSettled);
    const candidates = [...this.#candidates.keys()];
    const state = await this.#readClaims(block.number, claims, candidates, (claim, payout) => {
      claim.latest = payout;
      if (payout === UNPAID && final) claim.unpaidAt = Math.min(final.number, block.number);
    });
    if (!state) throw new MezoError("missing", "There is no bridge contract at the sidecar's bridge-address.");
    this.#state = state;
    for (const account of candidates) if (this.#candidates.has(account)) this.#candidates.set(account, true);
    this.#handovers.prune(state.signers, this.#now());
    // Sending and the finality check run concurrently, and a failure of one does not stop the other.
    const results = await Promise.allSettled([
      this.#sender.step(block, () => this.#nextJob(block.number, state)),
      final && this.#checkFinality(final.number, claims, candidates),
    ]);
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  async #readClaims(
    block: number,
    claims: readonly PayoutClaim[],
    candidates: readonly string[],
    onPayout: (claim: PayoutClaim, payout: bigint) => void,
  ): Promise<ContractState | undefined> {
    let state: ContractState | undefined;
    for (const page of pagesOf(claims)) {
      const sequenceNumbers = page.map(({ withdrawal }) => withdrawal.sequence);
      state = await this.#chain.readContractState(block, sequenceNumbers, candidates);
      if (state) this.#requireSameContract(state.payoutContract);
      for (const [index, claim] of page.entries()) onPayout(claim, state?.payouts[index] ?? UNPAID);
    }
    return state;
  }

  #requireSameContract({ chainId, mezoChainId, token }: PayoutContract): void {
    const known = this.#state?.payoutContract;
    const isSameContract = known
      ? known.chainId === chainId && known.mezoChainId === mezoChainId && areEqual(known.token, token)
      : !this.#options.chainId || this.#options.chainId() === Number(chainId);
    if (!isSameContract)
      throw new MezoError(
        "config",
        `The Ethereum node shows a contract on chain ${chainId}, which is not known to be this bridge's. Nothing is paid there.`,
      );
  }

  /** Finds out which payouts are final, and whom they have paid. */
  async #checkFinality(final: number, claims: readonly PayoutClaim[], candidates: readonly string[]): Promise<void> {
    const mined = claims.filter(({ latest }) => latest !== UNPAID);
    const state = await this.#readClaims(final, mined, candidates, (claim, payout) => {
      claim.final = payout;
    });
    this.#finalBlock = final;
    if (!state?.hasLaterSigners) this.#finalSigners = state?.signers;
    const withUnknownRecipient = [...this.#claims.values()].filter((claim) => claim.final === PAID_TO_SOMEBODY);
    const queries = withUnknownRecipient.map(({ withdrawal, unpaidAt }) => ({
      sequence: withdrawal.sequence,
      lowestBlock: unpaidAt,
    }));
    await this.#search.step(queries, final);
    for (const claim of withUnknownRecipient) {
      claim.final = this.#search.fingerprintOf(claim.withdrawal.sequence) ?? claim.final;
      claim.isLogSearchStarted = true;
    }
  }

  /** Logs don't say which chain they are from, so check the contract's identity afterwards. */
  async #verifiedLogs(lowestBlock: number, to: number): ReturnType<PayoutChain["logs"]> {
    const logs = await this.#chain.logs(lowestBlock, to);
    // An empty read, made only for its check of the contract.
    if (logs.payouts.size > 0) await this.#readClaims(this.#finalBlock, [], [], () => {});
    return logs;
  }

  /** A change of signers (handover) goes first: those who sign it may be about to leave. */
  async #nextJob(block: number, { signers, tbtcBalance }: ContractState): Promise<PayoutJob | undefined> {
    const handover = this.#handovers.ready(signers);
    if (handover) return { handover };
    for (let run = 0; run < MAX_DRY_RUNS; run++) {
      const batch = nextBatch(this.#claims.values(), signers, block);
      if (batch.length === 0) break;
      const payouts = batch.map((claim) => claim.signedBy(signers));
      const wouldPay = await this.#chain.dryRun(block, payouts);
      for (const [index, claim] of batch.entries())
        claim.refused = wouldPay[index] ? undefined : { block, tbtcBalance };
      if (wouldPay.includes(true)) return { payouts: payouts.filter((_, index) => wouldPay[index]) };
    }
    return undefined;
  }
}
