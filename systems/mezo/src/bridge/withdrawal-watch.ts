/**
 * A validator's side of withdrawals: polls the sidecar (the process that talks to Ethereum) until each is paid, and
 * sends it the signatures that it lacks, also for changes of the contract's signers ("handovers"). Affects no block.
 */

import { pause } from "@coracle/base/async";
import type { BftLogger } from "@coracle/bft";
import type { Transfer } from "@coracle/bridge";
import { areEqual, type Bytes, toHex } from "@coracle/evm";
import { codeOf, MezoError, messageOf } from "../errors.ts";
import { ecdsa, handoverDigest, type PayoutContract, type SignatureScheme, withdrawalDigest } from "./attestation.ts";
import { Cancellations } from "./cancellations.ts";
import type { SidecarClient } from "./client.ts";
import { differenceOf, type EthereumIdentity } from "./identity.ts";
import { type OpenWithdrawal, OpenWithdrawals, type Withdrawals } from "./open-withdrawals.ts";
import { type PayoutStatus, type PayoutsReport, type PayoutsRequest, pagesOf } from "./payout-report.ts";
import { settledName } from "./settled.ts";
import { SignerWatch, type ValidatorSetView } from "./signer-watch.ts";

export interface WithdrawalWatchOptions {
  readonly sidecar: Pick<SidecarClient, "payer" | "attest"> & Partial<Pick<SidecarClient, "payouts">>;
  readonly withdrawals: () => Withdrawals;
  /** Default: the contract's signers are not compared with the validators. */
  readonly validatorSet?: () => ValidatorSetView;
  /** The accounts whose keys this node has. It signs with each that is a current or a proposed signer. */
  readonly accounts?: readonly string[];
  /** Returns the private key of one of them, or without an account the node's first. */
  readonly privateKey: (account?: string) => Bytes | undefined;
  /** The withdrawals that the operator has paid by hand, as `sequence:recipient:amount`. */
  readonly settled?: ReadonlySet<string> | undefined;
  /** Returns this chain's Ethereum, if it is known. No other contract gets a signature. */
  readonly ethereum?: () => EthereumIdentity | undefined;
  /** Returns the problem of `HistoryCheck`. */
  readonly lostHistory?: () => string | undefined;
  readonly logger: BftLogger;
  readonly pollMs?: number;
  readonly scheme?: SignatureScheme;
  /** Returns the milliseconds since 1970. */
  readonly now?: () => number;
}

const IDLE_POLL_MS = 5000;
const BUSY_POLL_MS = 1000;
/** Maximum number of signatures per round, because signing blocks the consensus thread. */
const MAX_SIGNATURES = 100;
/** A node whose newest block is older than this may not know who the validators are now. */
const MAX_BLOCK_AGE_MS = 600_000;
/** How long the sidecar's list of active signers stays valid, so that one lost answer blocks no validator's exit. */
const MAX_REPORT_AGE_MS = 30_000;

const PAID: PayoutStatus = { state: "paid", waitsFor: "", needsSignature: false };
const SIGNED: PayoutStatus = { state: "waiting", waitsFor: "its payout on Ethereum", needsSignature: true };

export class WithdrawalWatch {
  readonly signers = new SignerWatch();
  readonly #options: WithdrawalWatchOptions;
  readonly #scheme: SignatureScheme;
  readonly #now: () => number;
  readonly #open: OpenWithdrawals;
  readonly #cancellations = new Cancellations();
  #payoutContract: PayoutContract | undefined;
  /** Why the sidecar's contract is not this chain's. Cleared when the sidecar reports the right contract. */
  #mismatch: string | undefined;
  /** Whether an older sidecar has reported a payout. It checks only the sequence number, not the recipient. */
  #hasUnverifiedRecipients = false;
  #failures: readonly string[] = [];
  #reportedAt = 0;
  #isBusy = false;
  /** The withdrawal index at which the next round with an older sidecar begins. */
  #resumeAt = 0n;

  constructor(options: WithdrawalWatchOptions) {
    this.#options = options;
    this.#scheme = options.scheme ?? ecdsa;
    this.#now = options.now ?? Date.now;
    this.#open = new OpenWithdrawals(
      options.withdrawals,
      ({ sequence, recipient, amount }) =>
        options.settled?.has(settledName(sequence, toHex(recipient), amount)) ?? false,
    );
  }

  /** The address of the contract that pays, from the node's record, or else from its sidecar. */
  get contract(): string | undefined {
    return this.#options.ethereum?.()?.bridge ?? (this.#payoutContract?.bridge && toHex(this.#payoutContract.bridge));
  }

  /** Why this node would never sign a withdrawal, as far as it knows. */
  get mismatch(): string | undefined {
    const recorded = this.#options.ethereum?.()?.token;
    return this.#mismatch ?? this.#options.lostHistory?.() ?? (recorded && this.#tokenMismatch(recorded));
  }

  /** Why no withdrawal can be paid. Undefined if nothing is known to be wrong. */
  get failure(): string | undefined {
    return this.#failures.join(" ") || undefined;
  }

  /** The failures, and what is wrong with single withdrawals. */
  get problems(): readonly string[] {
    const stuck = this.#open.unpaid().filter(({ status }) => status.state === "stuck");
    const [first] = stuck;
    const { unchecked, unverifiedRecipients } = this.#open;
    return [
      ...this.#failures,
      ...(first
        ? [
            `Stuck withdrawals: ${stuck.length}. Number ${first.withdrawal.sequence} waits for ${first.status.waitsFor}.`,
          ]
        : []),
      ...(unchecked > 0
        ? [`Withdrawals from before this node's start that are still to be checked: ${unchecked}.`]
        : []),
      ...(unverifiedRecipients > 0
        ? [
            `Withdrawals whose numbers are paid, but whose recipients could not be compared yet: ${unverifiedRecipients}. If this lasts, give the sidecar an Ethereum node that keeps old logs.`,
          ]
        : []),
    ];
  }

  /** Whether all withdrawals were compared with Ethereum. Until then, more may be unpaid. */
  get isChecked(): boolean {
    return this.#open.unchecked === 0 && this.#open.unverifiedRecipients === 0;
  }

  /** The number of withdrawals whose payout is not final. */
  get waiting(): number {
    return this.#open.unpaid().length;
  }

  /** The sum of these withdrawals, in 1e-18 BTC. */
  get owed(): bigint {
    return this.#open.unpaid().reduce((sum, { withdrawal }) => sum + withdrawal.amount, 0n);
  }

  get oldest(): Transfer | undefined {
    const [first] = this.#open.unpaid();
    return first && this.transfer(first.withdrawal.sequence);
  }

  /** Returns undefined if the chain has no withdrawal with this number. */
  transfer(sequence: bigint): Transfer | undefined {
    return this.#open.transfer(sequence);
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.poll();
      const { pollMs = this.#isBusy ? BUSY_POLL_MS : IDLE_POLL_MS } = this.#options;
      await pause(pollMs, signal);
    }
  }

  /** Asks the sidecar once about all open withdrawals, and sends the signatures that it lacks. */
  async poll(): Promise<void> {
    const before = this.failure;
    this.#isBusy = false;
    // A chain without a token has no withdrawals.
    if (this.#options.withdrawals().token.every((byte) => byte === 0)) return;
    this.#failures = await this.#exchange().catch((error: unknown) => {
      if (codeOf(error) === "config") this.#mismatch = messageOf(error);
      return [messageOf(error)];
    });
    if (this.#now() - this.#reportedAt > MAX_REPORT_AGE_MS) this.signers.forgetLiveness();
    const reason = this.failure;
    if (reason !== undefined && reason !== before) this.#options.logger.warn({ reason }, "withdrawals can't be paid");
  }

  /** Resolves with the failures. */
  async #exchange(): Promise<readonly string[]> {
    const { sidecar, accounts = [] } = this.#options;
    const payoutContract = this.#verifyContract(await sidecar.payer());
    const validatorSet = this.#options.validatorSet?.();
    const isCurrent = validatorSet !== undefined && this.#now() - Number(validatorSet.time) * 1000 < MAX_BLOCK_AGE_MS;
    const proposed = isCurrent ? this.signers.propose(validatorSet) : undefined;
    // Contract version 1 can only be asked about given accounts. Include ours, which may be a former validator's.
    const validators = [...new Set([...(validatorSet?.validators ?? []), ...accounts])];
    const senders = this.#signingKeys(validatorSet).map((key) => {
      const handover = key &&
        proposed && { ...proposed, signature: this.#scheme.sign(handoverDigest(proposed, payoutContract), key) };
      return { key, common: { signer: key && this.#scheme.accountOf(key), validators, handover } };
    });
    const due = this.#open.due();
    const unsigned = due.filter(({ status }) => status.needsSignature);
    const toSign = new Set(unsigned.slice(0, Math.ceil(MAX_SIGNATURES / senders.length)));
    let problems: readonly string[] = [];
    for (const page of pagesOf(due)) {
      const report = await this.#sendRequests(
        senders.map(({ key, common }) => ({
          ...common,
          withdrawals: page.map((entry) => ({
            ...entry.withdrawal,
            signature: key && toSign.has(entry) ? this.#sign(entry, payoutContract, key) : undefined,
          })),
        })),
      );
      // A sidecar of an older version lacks the batched call.
      if (!report) return this.#attestEach(due, payoutContract, senders[0]?.key);
      for (const [index, entry] of page.entries()) this.#open.setStatus(entry, report.statuses[index] ?? entry.status);
      this.signers.update(payoutContract, report);
      [problems, this.#reportedAt] = [report.problems, this.#now()];
    }
    for (const { key } of senders) if (key) await this.#signCancellations(payoutContract, key);
    // The sidecar was upgraded and now checks recipients, so recheck what the older one reported as paid.
    if (this.#hasUnverifiedRecipients) this.#open.reset();
    this.#hasUnverifiedRecipients = false;
    const canProgress = due.some(({ status }) => status.state !== "stuck" && !status.isSpent);
    this.#isBusy ||= proposed !== undefined || (canProgress && problems.length === 0);
    const quorumProblem = validatorSet && this.signers.problem(validatorSet);
    return quorumProblem ? [...problems, quorumProblem] : problems;
  }

  /** In a request of their own: a sidecar before 0.2.0 refuses an amount of 0, and must still get the payouts. */
  async #signCancellations(payoutContract: PayoutContract, key: Bytes): Promise<void> {
    const cancelled = this.#options.withdrawals().cancelled?.() ?? [];
    const withdrawals = this.#cancellations
      .due(cancelled, (withdrawal) => this.#open.isStuck(withdrawal))
      .map((withdrawal) => ({ ...withdrawal, signature: this.#sign({ withdrawal }, payoutContract, key) }));
    if (withdrawals.length === 0) return;
    const report = await this.#options.sidecar.payouts?.({ validators: [], withdrawals });
    this.#isBusy = report?.problems.length === 0 && report.statuses.some(({ state }) => state !== "stuck");
    for (const [index, { sequence }] of withdrawals.entries())
      if (report?.statuses[index]?.state === "paid") this.#cancellations.markSpent(sequence);
  }

  /** Returns the keys to sign with. At least one entry, because a node without a key polls the sidecar too. */
  #signingKeys(validatorSet: ValidatorSetView | undefined): readonly (Bytes | undefined)[] {
    const { accounts = [], privateKey } = this.#options;
    const signers = [...(this.signers.signers?.accounts ?? []), ...(validatorSet?.privileged ?? [])];
    const ownSigners = [...new Set(signers)].filter((account) => accounts.includes(account));
    return ownSigners.length > 0 ? ownSigners.map((account) => privateKey(account)) : [privateKey()];
  }

  /** Sends one request per key. Resolves with the last report, with `needsSignature` set if it was set for any key. */
  async #sendRequests(requests: readonly PayoutsRequest[]): Promise<PayoutsReport | undefined> {
    let last: PayoutsReport | undefined;
    for (const request of requests) {
      const report = await this.#options.sidecar.payouts?.(request);
      if (!report) return undefined;
      const statuses = report.statuses.map((status, index) =>
        last?.statuses[index]?.needsSignature ? { ...status, needsSignature: true } : status,
      );
      last = { ...report, statuses };
    }
    return last;
  }

  #tokenMismatch(token: string): string | undefined {
    const genesisToken = toHex(this.#options.withdrawals().token);
    return token === genesisToken
      ? undefined
      : `The sidecar's contract pays in ${token}, and the genesis names ${genesisToken}.`;
  }

  /** Throws MezoError `config` if the contract belongs to another chain. */
  #verifyContract(payoutContract: PayoutContract): PayoutContract {
    const chainId = this.#options.validatorSet?.().chainId;
    const otherToken = this.#tokenMismatch(toHex(payoutContract.token));
    if (otherToken) throw new MezoError("config", otherToken);
    if (payoutContract.mezoChainId !== undefined && chainId !== undefined && payoutContract.mezoChainId !== chainId)
      throw new MezoError(
        "config",
        `The sidecar's contract is for chain ${payoutContract.mezoChainId}, and this is ${chainId}.`,
      );
    const recorded = this.#options.ethereum?.();
    const reported = {
      chainId: Number(payoutContract.chainId),
      ...(payoutContract.bridge && { bridge: toHex(payoutContract.bridge) }),
    };
    const difference = recorded && differenceOf(recorded, { ...recorded, ...reported });
    if (difference) throw new MezoError("config", `The sidecar that pays has another Ethereum: ${difference}.`);
    const previous = this.#payoutContract;
    const isOtherContract =
      previous?.bridge && payoutContract.bridge && !areEqual(previous.bridge, payoutContract.bridge);
    // What one contract has paid says nothing about another.
    if (isOtherContract || (previous && previous.chainId !== payoutContract.chainId)) this.#open.reset();
    [this.#payoutContract, this.#mismatch] = [payoutContract, undefined];
    return payoutContract;
  }

  #sign({ withdrawal }: Pick<OpenWithdrawal, "withdrawal">, payoutContract: PayoutContract, key: Bytes): Bytes {
    return this.#scheme.sign(withdrawalDigest(withdrawal, payoutContract), key);
  }

  /** Older sidecars take one signed withdrawal per call. Goes round-robin, so that no withdrawal blocks the others. */
  async #attestEach(
    due: readonly OpenWithdrawal[],
    payoutContract: PayoutContract,
    key: Bytes | undefined,
  ): Promise<readonly string[]> {
    if (!key) return [];
    const start = Math.max(
      0,
      due.findIndex(({ index }) => index >= this.#resumeAt),
    );
    for (const entry of [...due.slice(start), ...due.slice(0, start)].slice(0, MAX_SIGNATURES)) {
      this.#resumeAt = entry.index + 1n;
      const isPaid = await this.#options.sidecar.attest(entry.withdrawal, this.#sign(entry, payoutContract, key));
      this.#hasUnverifiedRecipients ||= isPaid;
      this.#open.setStatus(entry, isPaid ? PAID : SIGNED);
    }
    return [];
  }
}
