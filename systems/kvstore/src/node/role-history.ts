/** What a member's recent roles mean for its clients. */
import type { LogStatus } from "@coracle/lease-log";
import { MAX_SUCCESSOR_WAIT_MS } from "../server/switchover/switchover.ts";

/**
 * How long after a change of the primary a Service may still send its clients to another member. Kubernetes takes
 * seconds to update it on a busy cluster, and a Lease may have to end first.
 */
const SETTLING_MS = 30_000;
/** After an unplanned demotion. A member that is cut off learns of no successor, and must soon let its clients go. */
const SUCCESSOR_WAIT_MS = 1000;

export class RoleHistory {
  /** Set for a moment after a demotion. Resolves once the next primary is known, or if that takes too long. */
  successor: Promise<void> | undefined;
  readonly #id: string;
  readonly #successorWaitMs: number;
  #isPrimary = false;
  #changedAt = performance.now();
  /** When this member first knew of another primary, since it started or was the primary itself. */
  #followingSince: number | undefined;
  #endWait: (() => void) | undefined;

  constructor(id: string, successorWaitMs = SUCCESSOR_WAIT_MS) {
    this.#id = id;
    this.#successorWaitMs = successorWaitMs;
  }

  get isSettling(): boolean {
    return performance.now() - this.#changedAt < SETTLING_MS;
  }

  get mayBeTakenForPrimary(): boolean {
    return this.#followingSince === undefined || performance.now() - this.#followingSince < SETTLING_MS;
  }

  record({ role, primary }: Pick<LogStatus, "role" | "primary">, isPlanned = false): void {
    const wasPrimary = this.#isPrimary;
    const isFollowing = primary !== undefined && primary !== this.#id;
    this.#isPrimary = role === "primary";
    this.#changedAt = performance.now();
    if (this.#isPrimary) this.#followingSince = undefined;
    else if (isFollowing) this.#followingSince ??= this.#changedAt;
    if (this.#isPrimary || isFollowing) this.stopWaiting();
    else if (wasPrimary) this.#awaitSuccessor(Math.max(this.#successorWaitMs, isPlanned ? MAX_SUCCESSOR_WAIT_MS : 0));
  }

  stopWaiting(): void {
    this.successor = undefined;
    this.#endWait?.();
  }

  #awaitSuccessor(waitMs: number): void {
    const timer = setTimeout(() => this.stopWaiting(), waitMs);
    this.successor = new Promise((resolve) => {
      this.#endWait = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
