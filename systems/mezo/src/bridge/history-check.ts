/**
 * Notices that the chain has lost blocks without a restore: all validators have started on empty disks, or on old
 * copies of them. Such a chain would mint its deposits again, and pay out coins that have left already.
 *
 * Invariant: a node votes for no deposit and signs nothing while Ethereum shows a payout that its chain lacks.
 * Withdrawals are final before they are signed, so any such payout, final or not, is from blocks that this node does not
 * have. There are two signs of one:
 *
 * 1. The contract has paid a number that the chain has not given out yet, or has given to another withdrawal. The latter
 *    happens if the chain gave it out before Ethereum was asked. So Ethereum is asked again before a new withdrawal is signed.
 * 2. Nothing was withdrawn since the genesis, and yet coins have left the contract. This finds payouts of other
 *    revisions, whose numbers can't be guessed. A shortfall from before an export looks the same, so the operator names it.
 *
 * A node that only lags sees the same signs, until it has caught up. A restore ends them too: it moves on to higher
 * numbers, and pauses withdrawals until the loss is covered.
 */
import { btc } from "@coracle/bridge";
import { keccak256, toHex } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { fingerprintOf } from "./attestation.ts";
import { cancellationFingerprint } from "./cancellations.ts";
import type { DepositReport } from "./deposits.ts";
import { max, min } from "./fees.ts";
import type { EthereumIdentity } from "./identity.ts";
import { type ContractState, PAID_TO_SOMEBODY, UNPAID } from "./payout-chain.ts";
import { settledName } from "./settled.ts";

/** The chain after its newest block. */
export interface ChainHistory {
  /** This revision's withdrawals have numbers above this. */
  readonly offset: bigint;
  readonly nextWithdrawal: bigint;
  withdrawal(sequence: bigint): Withdrawal | undefined;
  /** Whether the pool's owner has cancelled or settled it. The contract then has another payout under its number. */
  isCancelled?(sequence: bigint): boolean;
  readonly lastMinted: bigint;
  /** All that was minted, less all that was withdrawn. */
  readonly bridged: bigint;
  /** Whether it began at its genesis, not at a backup, and has made no withdrawal since. */
  readonly isNew: boolean;
}

export interface HistoryCheckOptions {
  readonly chain: () => ChainHistory;
  /** Reads the contract in Ethereum's newest block. */
  readonly readPayouts: (bridge: string, numbers: readonly bigint[]) => Promise<ContractState | undefined>;
  /** What the contract lacked before this chain began, in 1e-18 BTC. Default: 0. */
  readonly acceptedShortfall?: bigint | undefined;
  /** The withdrawals that the operator has paid by hand; see `settledOf`. */
  readonly settled?: ReadonlySet<string> | undefined;
  /** Resolves with a problem if the disk is from validators that may still run elsewhere. */
  readonly whyMoved?: (() => Promise<string | undefined>) | undefined;
  /** In milliseconds. */
  readonly now?: () => number;
}

/** Payouts skip the withdrawals that the token refuses, so one number is not enough. */
const PROBED_NUMBERS = 100n;
/** The most numbers in one request. */
const PAGE_NUMBERS = 400n;
/** Disks are lost before a start. Later probes find payouts that were still pending then. */
const PROBE_INTERVAL_MS = 60_000;
const ADVICE =
  "This node mints and pays nothing. If it is not just catching up, the chain has lost blocks: run coracle restore mezo.";
const EXPORT_ADVICE =
  "Only if the audit showed this shortfall before mezod export, set bridge.accepted-shortfall in app.toml to that audit's amount.";

export class HistoryCheck {
  readonly #options: HistoryCheckOptions;
  /** The fingerprints of payouts by number. They are kept, so that new withdrawals with these numbers hide nothing. */
  readonly #unknownPayouts = new Map<bigint, bigint>();
  #missingCoins = 0n;
  #moved: string | undefined;
  /** `next` is the number of the chain's next withdrawal at that time. */
  #probed: { readonly contract: string; readonly next: bigint; at: number } | undefined;

  constructor(options: HistoryCheckOptions) {
    this.#options = options;
  }

  /** What the last `check` has found. */
  get problem(): string | undefined {
    if (this.#moved) return this.#moved;
    const [number] = this.#unknownPayouts.keys();
    if (number !== undefined) return `Ethereum has paid withdrawal ${number}, which this chain lacks. ${ADVICE}`;
    if (this.#missingCoins === 0n) return undefined;
    return `${btc(this.#missingCoins)} have left the bridge's contract by withdrawals which this chain lacks. ${ADVICE} ${EXPORT_ADVICE}`;
  }

  /**
   * Rejects with the problem, or if Ethereum could never be asked. With `isForSigning`, it must have been asked since the
   * newest withdrawal. The report must be of this chain's Ethereum.
   */
  async check(report: DepositReport, isForSigning = false): Promise<void> {
    this.#moved = await this.#options.whyMoved?.();
    await this.#probeIfDue(report.identity, isForSigning);
    const chain = this.#options.chain();
    for (const [number, payout] of this.#unknownPayouts)
      if (this.#isExplained(chain, number, payout)) this.#unknownPayouts.delete(number);
    if (chain.isNew || this.#missingCoins > 0n)
      this.#missingCoins = missingCoins(chain, report, this.#options.acceptedShortfall) ?? this.#missingCoins;
    const { problem } = this;
    if (problem) throw new MezoError("invalid", problem);
  }

  async #probeIfDue(identity: EthereumIdentity, isForSigning: boolean): Promise<void> {
    const contract = `${identity.chainId} ${identity.bridge}`;
    if (this.#probed && this.#probed.contract !== contract) {
      this.#unknownPayouts.clear();
      this.#probed = undefined;
    }
    if (!this.#probed || (isForSigning && this.#probed.next !== this.#options.chain().nextWithdrawal))
      await this.#probe(identity, contract);
    else if (this.#now() - this.#probed.at >= PROBE_INTERVAL_MS) {
      this.#probed.at = this.#now();
      // The sidecar reports a provider's failures itself, and deposits that it has read can be minted meanwhile.
      await this.#probe(identity, contract).catch(() => undefined);
    }
  }

  /**
   * Reads the numbers around the chain's next, from the highest down. The first probe goes on until it meets a payout,
   * since those of lost blocks may lie behind any number of withdrawals. Later ones reach back over the last.
   */
  async #probe(identity: EthereumIdentity, contract: string): Promise<void> {
    const { offset, nextWithdrawal: next } = this.#options.chain();
    // Deposits and withdrawals are watched apart, so another probe may end during this one.
    const last = this.#probed;
    const lowest = max(offset + 1n, last ? min(next, last.next) - PROBED_NUMBERS : 0n);
    for (let end = next + PROBED_NUMBERS, hasMetPayout = false; end > lowest && !hasMetPayout; end -= PAGE_NUMBERS)
      hasMetPayout = (await this.#readPayouts(identity, max(lowest, end - PAGE_NUMBERS), end)) && !last;
    this.#probed = { contract, next, at: this.#now() };
  }

  /** Notes the unexplained payouts from `first` to before `end`. Resolves with whether any of these numbers is paid. */
  async #readPayouts({ chainId, bridge }: EthereumIdentity, first: bigint, end: bigint): Promise<boolean> {
    const numbers = Array.from({ length: Number(end - first) }, (_, index) => first + BigInt(index));
    const state = await this.#options.readPayouts(bridge, numbers);
    if (state?.payoutContract.chainId !== BigInt(chainId))
      throw new MezoError("unreachable", "The Ethereum node does not show this chain's bridge contract.");
    const [chain, cancellation] = [this.#options.chain(), cancellationFingerprint()];
    for (const [index, payout] of state.payouts.entries()) {
      const number = first + BigInt(index);
      // That has moved no coins.
      if (payout === cancellation && number < chain.nextWithdrawal) continue;
      if (payout !== UNPAID && !this.#isExplained(chain, number, payout)) this.#unknownPayouts.set(number, payout);
    }
    return state.payouts.some((payout) => payout !== UNPAID);
  }

  #isExplained(chain: ChainHistory, number: bigint, payout: bigint): boolean {
    if (number <= chain.offset || chain.isCancelled?.(number)) return true;
    const own = chain.withdrawal(number);
    if (!own) return false;
    if (this.#options.settled?.has(settledName(number, toHex(own.recipient), own.amount))) return true;
    return [PAID_TO_SOMEBODY, fingerprintOf(keccak256(own.recipient), own.amount)].includes(payout);
  }

  #now(): number {
    return this.#options.now?.() ?? performance.now();
  }
}

/** A lower bound, since a report may list only some of the pending deposits. Undefined if it lists none of them. */
function missingCoins({ lastMinted, bridged }: ChainHistory, report: DepositReport, accepted = 0n): bigint | undefined {
  const pending = report.deposits.filter(({ id }) => BigInt(id) > lastMinted);
  if (pending.length === 0 && BigInt(report.sequence) !== lastMinted) return undefined;
  const missing = pending.reduce((sum, { amount }) => sum + BigInt(amount), bridged) - BigInt(report.held) - accepted;
  return missing > 0n ? missing : 0n;
}
