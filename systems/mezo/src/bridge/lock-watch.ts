/**
 * Prefetches the next locks (deposits on Ethereum) from the sidecar in the background, so that a vote never waits for
 * it. If the sidecar is slow or unavailable, the vote only lacks its locks.
 */

import { pause } from "@coracle/base/async";
import type { BftLogger } from "@coracle/bft";
import { fromHex } from "@coracle/evm";
import { messageOf } from "../errors.ts";
import type { Lock, SidecarClient } from "./client.ts";
import type { DepositReport, DepositSource } from "./deposits.ts";
import { MAX_LOCKS } from "./extension.ts";
import type { HistoryCheck } from "./history-check.ts";
import type { IdentityPin } from "./identity-pin.ts";

export interface LockWatchOptions {
  readonly sidecar: Pick<SidecarClient, "locksFrom"> & Partial<Pick<DepositSource, "report">>;
  /** Default: any Ethereum is accepted. */
  readonly identityPin?: Pick<IdentityPin, "load" | "check">;
  /** Default: the chain is not compared with the payouts on Ethereum. */
  readonly history?: Pick<HistoryCheck, "check" | "problem"> | undefined;
  /** Returns the sequence number of the last lock that the chain has minted. */
  readonly lastMinted: () => bigint;
  readonly logger: BftLogger;
  readonly pollMs?: number;
  /** Called after each answer that contains locks. */
  readonly onLocks?: (() => void) | undefined;
  /** Called after each request, whether it succeeded or not. */
  readonly onPolled?: () => void;
}

/** How many locks to request in advance. Enough for several full blocks. */
const PREFETCHED_LOCKS = 10 * MAX_LOCKS;
const POLL_MS = 1000;

export class LockWatch {
  readonly #options: LockWatchOptions;
  #prefetched: readonly Lock[] = [];
  #report: DepositReport | undefined;
  #failure: string | undefined = "the sidecar has not answered yet";

  constructor(options: LockWatchOptions) {
    this.#options = options;
  }

  /** Why the sidecar's last answer could not be used. Undefined if everything works. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** The sidecar's last report, if it passed the identity check. */
  get report(): DepositReport | undefined {
    return this.#report;
  }

  /** Rejects unless the sidecar follows this chain's Ethereum at this moment, and the chain lacks none of its payouts. */
  async requireOwnEthereum(): Promise<void> {
    await this.#checkedReport(0, true);
  }

  /** Returns the known locks after number `lastMinted`, at most as many as a vote may contain. */
  after(lastMinted: bigint): readonly Lock[] {
    if (this.#options.history?.problem) return [];
    const first = this.#prefetched.findIndex(({ sequence }) => sequence === lastMinted + 1n);
    return first < 0 ? [] : this.#prefetched.slice(first, first + MAX_LOCKS);
  }

  /** The number of locks that are known but not minted yet. At most 100, because no more are requested. */
  get pending(): number {
    const lastMinted = this.#options.lastMinted();
    return this.#prefetched.filter(({ sequence }) => sequence > lastMinted).length;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { pollMs = POLL_MS } = this.#options;
    while (!signal.aborted) {
      await this.poll();
      await pause(pollMs, signal);
    }
  }

  /** Polls the sidecar once. If no answer comes, the known locks stay. */
  async poll(): Promise<void> {
    const { sidecar, lastMinted, logger, onLocks } = this.#options;
    const before = this.#failure;
    try {
      this.#report = await this.#checkedReport(PREFETCHED_LOCKS);
      this.#prefetched = this.#report
        ? locksIn(this.#report)
        : await sidecar.locksFrom(lastMinted() + 1n, PREFETCHED_LOCKS);
      this.#failure = undefined;
      if (this.#prefetched.length > 0) onLocks?.();
      if (before !== undefined) logger.info({}, "the Ethereum sidecar answers");
    } catch (error) {
      this.#failure = messageOf(error);
      // Log each reason only once, not every second.
      if (before !== this.#failure)
        logger.warn({ reason: this.#failure }, "no locks from the Ethereum sidecar; blocks go on without");
    }
    try {
      this.#options.onPolled?.();
    } catch (error) {
      // The chain may have been closed during the request.
      logger.warn({ reason: messageOf(error) }, "the bridge's health could not be updated");
    }
  }

  /** Resolves with undefined if the sidecar is of a version that makes no reports. */
  async #checkedReport(limit: number, isForSigning = false): Promise<DepositReport | undefined> {
    const { sidecar, identityPin } = this.#options;
    await identityPin?.load();
    const lastMinted = this.#options.lastMinted();
    const report = await sidecar.report?.(lastMinted + 1n, limit);
    if (report) await identityPin?.check(report.identity, BigInt(report.sequence), lastMinted);
    if (report) await this.#options.history?.check(report, isForSigning);
    return report;
  }
}

const locksIn = ({ deposits }: DepositReport): readonly Lock[] =>
  deposits.map(({ id, to, amount }) => ({ sequence: BigInt(id), recipient: fromHex(to), amount: BigInt(amount) }));
