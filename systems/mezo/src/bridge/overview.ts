/** Computes the bridge's health and the state of each deposit, for a validator's status. */
import type { BridgeHealth, Transfer } from "@coracle/bridge";
import { type Deposit, transferOf } from "./deposits.ts";
import type { LockWatch } from "./lock-watch.ts";
import { thresholdOf } from "./payout-report.ts";
import { Shortfall } from "./shortfall.ts";

/** The bridge on the validators' chain, in its newest block. */
export interface BridgeChainState {
  /** The sequence number of the last minted deposit. */
  readonly lastMinted: bigint;
  readonly minted: bigint;
  readonly withdrawn: bigint;
  readonly areDepositsPaused: boolean;
  readonly areWithdrawalsPaused: boolean;
  /** The number of validators with the bridge privilege, and without it. */
  readonly privileged: number;
  readonly others: number;
}

export interface OverviewOptions {
  readonly chain: () => BridgeChainState;
  readonly locks: Pick<LockWatch, "report" | "failure">;
  readonly withdrawals: {
    readonly waiting: number;
    readonly oldest: Transfer | undefined;
    readonly owed: bigint;
    readonly isChecked: boolean;
    readonly problems: readonly string[];
  };
  /** Whether this node lacks blocks, and so withdrawals that Ethereum may have paid. Default: false. */
  readonly isBehind?: (() => boolean) | undefined;
  /** In milliseconds since 1970. Default: `Date.now`. */
  readonly now?: () => number;
}

const NO_REPORTS =
  "The sidecar is of an older version. Until it is upgraded, its Ethereum and its coins are not checked.";
const NO_PRIVILEGE = "No validator may confirm deposits. Run: mezod poa add-bridge OPERATOR";
const WITHDRAWALS_PAUSED =
  "Withdrawals are paused. The pool's owner can audit and resume them: mezod resume-withdrawals";
const HOW_TO_RESUME = "The pool's owner ends that with setBridgeLockdown.";
/** A final deposit is minted within seconds of its turn. A payout is final after a quarter of an hour. */
const MAX_WAIT_MINUTES = { deposit: 10, withdrawal: 60 } as const;

export class BridgeOverview {
  readonly #options: OverviewOptions;
  readonly #shortfall = new Shortfall();
  /** When this node first saw the next pending deposit. */
  #firstSeen: { readonly id: string; readonly time: number } | undefined;

  constructor(options: OverviewOptions) {
    this.#options = options;
  }

  /** Call this after each poll of the sidecar. */
  update(): void {
    const { chain, locks, withdrawals, isBehind, now = Date.now } = this.#options;
    const { lastMinted, minted, withdrawn } = chain();
    const pending = this.#pending(lastMinted);
    const [next] = pending;
    if (next?.id !== this.#firstSeen?.id) this.#firstSeen = next && { id: next.id, time: Math.floor(now() / 1000) };
    const { report, failure } = locks;
    if (!report || failure !== undefined || report.problem !== undefined || isBehind?.()) this.#shortfall.reset();
    else if (lastMinted <= BigInt(report.sequence)) {
      // `bridged` is what the contract should hold for coins on this chain and deposits not minted yet.
      const bridged = pending.reduce((sum, { amount }) => sum + BigInt(amount), minted - withdrawn);
      const isComplete = withdrawals.isChecked && lastMinted + BigInt(pending.length) === BigInt(report.sequence);
      const tbtcBalance = BigInt(report.held);
      this.#shortfall.observe({ tbtcBalance, bridged, owed: withdrawals.owed, isComplete }, now());
    }
  }

  health(): BridgeHealth {
    const { chain, locks, withdrawals } = this.#options;
    const chainState = chain();
    const { report, failure } = locks;
    const [next] = this.#pending(chainState.lastMinted);
    const deposit = next && this.transferOf({ ...next, time: next.time ?? this.#firstSeen?.time });
    const [oldest] = [deposit ?? [], withdrawals.oldest ?? []].flat().sort((a, b) => timeOf(a) - timeOf(b));
    const waitingDeposits = report
      ? Math.max(0, Number(BigInt(report.sequence) - chainState.lastMinted) + report.confirming)
      : 0;
    const shortfall = this.#shortfall.amount;
    const problems = [
      failure ?? (report ? report.problem : NO_REPORTS),
      chainState.areDepositsPaused ? `Deposits are paused. ${HOW_TO_RESUME}` : undefined,
      chainState.areWithdrawalsPaused ? WITHDRAWALS_PAUSED : undefined,
      next && chainState.privileged === 0 ? NO_PRIVILEGE : undefined,
      ...withdrawals.problems,
      deposit && this.#firstSeen?.id === deposit.id ? this.#overdue(deposit, this.#firstSeen.time * 1000) : undefined,
      withdrawals.oldest && this.#overdue(withdrawals.oldest, timeOf(withdrawals.oldest)),
    ];
    return {
      waiting: waitingDeposits + withdrawals.waiting,
      ...(oldest && { oldest }),
      ...(shortfall !== undefined && { shortfall: String(shortfall) }),
      problems: [...new Set(problems)].filter((problem) => problem !== undefined),
    };
  }

  transferOf(deposit: Deposit): Transfer {
    const chainState = this.#options.chain();
    return transferOf(deposit, chainState.lastMinted, depositWaitsFor(chainState));
  }

  /** The last resort, for causes that nothing else knows. A stuck withdrawal has been reported already. */
  #overdue({ direction, id, state, waitsFor }: Transfer, sinceMs: number): string | undefined {
    const { now = Date.now } = this.#options;
    const minutes = MAX_WAIT_MINUTES[direction];
    return state !== "stuck" && now() - sinceMs > minutes * 60_000
      ? `The ${direction} ${id} has waited more than ${minutes} minutes, now for ${waitsFor}.`
      : undefined;
  }

  #pending(lastMinted: bigint): readonly Deposit[] {
    return this.#options.locks.report?.deposits.filter(({ id }) => BigInt(id) > lastMinted) ?? [];
  }
}

const timeOf = ({ since }: Transfer): number => (since ? Date.parse(since) : Number.MAX_SAFE_INTEGER);
const quorumOf = (count: number): string => `${thresholdOf(count)} of the ${count}`;

function depositWaitsFor({ areDepositsPaused, privileged, others }: BridgeChainState): string {
  if (areDepositsPaused) return "the pool's owner to end the lockdown";
  if (privileged === 0) return "a validator with the bridge privilege";
  if (others === 0) return `the votes of ${quorumOf(privileged)} validators`;
  return `the votes of ${quorumOf(privileged)} validators with the bridge privilege, and of ${quorumOf(others)} without it`;
}
