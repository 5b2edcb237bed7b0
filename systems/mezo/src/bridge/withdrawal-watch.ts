/**
 * Follows each withdrawal until it is paid on Ethereum, and signs what the sidecar needs for that. Runs next to the
 * chain and does not affect its blocks.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { BftLogger } from "@coracle/bft";
import type { Transfer } from "@coracle/bridge";
import { areEqual, type Bytes, toHex } from "@coracle/evm";
import { MezoError, messageOf } from "../errors.ts";
import { ecdsa, handoverDigest, type Payer, type SignatureScheme, withdrawalDigest } from "./attestation.ts";
import type { SidecarClient } from "./client.ts";
import { differenceOf, type EthereumIdentity } from "./identity.ts";
import { type OpenWithdrawal, OpenWithdrawals, type Withdrawals } from "./open-withdrawals.ts";
import { type PayoutStatus, pagesOf } from "./payout-report.ts";
import { type PoolView, SignerWatch } from "./signer-watch.ts";

export interface WithdrawalWatchOptions {
  readonly sidecar: Pick<SidecarClient, "payer" | "attest"> & Partial<Pick<SidecarClient, "payouts">>;
  readonly withdrawals: () => Withdrawals;
  /** Default: the contract's signers are not compared with the pool. */
  readonly pool?: () => PoolView;
  /**
   * Returns the private key of the first of these accounts that this node has, or else of any that it has: a former
   * validator may still be a signer.
   */
  readonly privateKey: (accounts: readonly string[]) => Bytes | undefined;
  /** Returns this chain's Ethereum, if it is known. No other contract gets a signature. */
  readonly ethereum?: () => EthereumIdentity | undefined;
  readonly logger: BftLogger;
  readonly pollMs?: number;
  readonly scheme?: SignatureScheme;
  /** Returns the milliseconds since 1970. */
  readonly now?: () => number;
}

const IDLE_POLL_MS = 5000;
const BUSY_POLL_MS = 1000;
/** Signatures in one round. They are made on the thread of consensus. */
const MAX_SIGNATURES = 100;
/** A node whose newest block is older than this may not know who the validators are now. */
const MAX_BLOCK_AGE_MS = 600_000;

const PAID: PayoutStatus = { state: "paid", waitsFor: "", needsSignature: false };
const SIGNED: PayoutStatus = { state: "waiting", waitsFor: "its payout on Ethereum", needsSignature: true };

export class WithdrawalWatch {
  readonly signers = new SignerWatch();
  readonly #options: WithdrawalWatchOptions;
  readonly #scheme: SignatureScheme;
  readonly #open: OpenWithdrawals;
  #payer: Payer | undefined;
  #failures: readonly string[] = [];
  #isBusy = false;
  /** The place at which the next round with an older sidecar begins. */
  #resumeAt = 0n;

  constructor(options: WithdrawalWatchOptions) {
    this.#options = options;
    this.#scheme = options.scheme ?? ecdsa;
    this.#open = new OpenWithdrawals(options.withdrawals);
  }

  /** The contract that pays. Undefined until the sidecar has told it. */
  get payer(): Payer | undefined {
    return this.#payer;
  }

  /** Why no withdrawal can be paid. Undefined if nothing is known to be wrong. */
  get failure(): string | undefined {
    return this.#failures.join(" ") || undefined;
  }

  /** The failures, and what is wrong with single withdrawals. */
  get problems(): readonly string[] {
    const stuck = this.#open.unpaid().filter(({ status }) => status.state === "stuck");
    const [first] = stuck;
    const { unchecked } = this.#open;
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
    ];
  }

  /** Whether all withdrawals from before the start were compared with Ethereum. Until then, more may be unpaid. */
  get isChecked(): boolean {
    return this.#open.unchecked === 0;
  }

  /** The number of withdrawals whose payout is not final. */
  get waiting(): number {
    return this.#open.unpaid().length;
  }

  /** Their sum, in 1e-18 BTC. */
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
      await this.offer();
      const { pollMs = this.#isBusy ? BUSY_POLL_MS : IDLE_POLL_MS } = this.#options;
      await delay(pollMs, undefined, { signal }).catch(() => undefined);
    }
  }

  /** Asks the sidecar once about all open withdrawals, and sends the signatures that it lacks. */
  async offer(): Promise<void> {
    const before = this.failure;
    this.#isBusy = false;
    // A chain without a token has no withdrawals.
    if (this.#options.withdrawals().token.every((byte) => byte === 0)) return;
    this.#failures = await this.#exchange().catch((error: unknown) => [messageOf(error)]);
    const reason = this.failure;
    if (reason !== undefined && reason !== before) this.#options.logger.warn({ reason }, "withdrawals can't be paid");
  }

  /** Resolves with the failures. */
  async #exchange(): Promise<readonly string[]> {
    const { sidecar, privateKey, now = Date.now } = this.#options;
    const payer = this.#accept(await sidecar.payer());
    const pool = this.#options.pool?.();
    const key = privateKey([...(this.signers.signers?.accounts ?? []), ...(pool?.privileged ?? [])]);
    const isCurrent = pool !== undefined && now() - Number(pool.time) * 1000 < MAX_BLOCK_AGE_MS;
    const proposed = isCurrent ? this.signers.propose(pool) : undefined;
    const handover = key &&
      proposed && { ...proposed, signature: this.#scheme.sign(handoverDigest(proposed, payer), key) };
    const common = { signer: key && this.#scheme.accountOf(key), validators: pool?.validators ?? [], handover };
    const due = this.#open.due();
    const toSign = new Set(due.filter(({ status }) => status.needsSignature).slice(0, MAX_SIGNATURES));
    let problems: readonly string[] = [];
    for (const page of pagesOf(due)) {
      const withdrawals = page.map((entry) => ({
        ...entry.withdrawal,
        signature: key && toSign.has(entry) ? this.#sign(entry, payer, key) : undefined,
      }));
      const report = await sidecar.payouts?.({ ...common, withdrawals });
      if (!report) return this.#attestEach(due, payer, key);
      for (const [index, entry] of page.entries()) this.#open.note(entry, report.statuses[index] ?? entry.status);
      this.signers.note(payer, report);
      problems = report.problems;
    }
    const isMoving = due.some(({ status }) => status.state !== "stuck");
    this.#isBusy = proposed !== undefined || (isMoving && problems.length === 0);
    const tooFew = pool && this.signers.problem(pool);
    return tooFew ? [...problems, tooFew] : problems;
  }

  /** Throws MezoError `config` if the contract belongs to another chain. */
  #accept(payer: Payer): Payer {
    const { token } = this.#options.withdrawals();
    const chainId = this.#options.pool?.().chainId;
    if (!areEqual(payer.token, token))
      throw new MezoError(
        "config",
        `The sidecar's contract pays in ${toHex(payer.token)}, and the genesis names ${toHex(token)}.`,
      );
    if (payer.mezoChainId !== undefined && chainId !== undefined && payer.mezoChainId !== chainId)
      throw new MezoError(
        "config",
        `The sidecar's contract is for chain ${payer.mezoChainId}, and this is ${chainId}.`,
      );
    const own = this.#options.ethereum?.();
    const named = { chainId: Number(payer.chainId), ...(payer.bridge && { bridge: toHex(payer.bridge) }) };
    const difference = own && differenceOf(own, { ...own, ...named });
    if (difference) throw new MezoError("config", `The sidecar that pays has another Ethereum: ${difference}.`);
    const known = this.#payer;
    const isOtherContract = known?.bridge && payer.bridge && !areEqual(known.bridge, payer.bridge);
    // What one contract has paid says nothing about another.
    if (isOtherContract || (known && known.chainId !== payer.chainId)) this.#open.forget();
    this.#payer = payer;
    return payer;
  }

  #sign({ withdrawal }: OpenWithdrawal, payer: Payer, key: Bytes): Bytes {
    return this.#scheme.sign(withdrawalDigest(withdrawal, payer), key);
  }

  /** Older sidecars take one withdrawal at a time, and only with a signature. All take turns, so none blocks others. */
  async #attestEach(due: readonly OpenWithdrawal[], payer: Payer, key: Bytes | undefined): Promise<readonly string[]> {
    if (!key) return [];
    const start = Math.max(
      0,
      due.findIndex(({ place }) => place >= this.#resumeAt),
    );
    for (const entry of [...due.slice(start), ...due.slice(0, start)].slice(0, MAX_SIGNATURES)) {
      this.#resumeAt = entry.place + 1n;
      const isPaid = await this.#options.sidecar.attest(entry.withdrawal, this.#sign(entry, payer, key));
      this.#open.note(entry, isPaid ? PAID : SIGNED);
    }
    return [];
  }
}
