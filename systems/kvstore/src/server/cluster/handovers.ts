/** Holds commands for a migrating hash slot during the brief handover, in which it changes its owner. */
import type { Shards } from "../../shards/types.ts";

/** A handover takes some hundredths of a second, or as long as a failover if a primary is lost in the middle. */
export const MAX_WAIT_MS = 5000;

interface Waiter {
  readonly isOver: () => boolean;
  readonly resume: (isOver: boolean) => void;
}

export class HandoverWaiters {
  #waiters: Waiter[] = [];
  #timer: NodeJS.Timeout | undefined;
  /**
   * The `isOver` of a handover that has timed out. Until it is true, commands fail at once: otherwise each command of a
   * pipeline would wait out the timeout again, and delay the commands for other slots.
   */
  #timedOutHandover: (() => boolean) | undefined;

  constructor(shards: Pick<Shards, "subscribe">) {
    shards.subscribe(() => this.#resumeFinished());
  }

  /** Resolves with true once `isOver` says so, or with false if the handover takes too long. */
  until(isOver: () => boolean): Promise<boolean> {
    if (this.#timedOutHandover || isOver()) return Promise.resolve(isOver());
    this.#timer ??= setTimeout(() => this.#timeOut(), MAX_WAIT_MS).unref();
    return new Promise((resume) => this.#waiters.push({ isOver, resume }));
  }

  #resumeFinished(): void {
    if (this.#timedOutHandover?.()) this.#timedOutHandover = undefined;
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters)
      if (waiter.isOver()) waiter.resume(true);
      else this.#waiters.push(waiter);
    if (this.#waiters.length > 0) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #timeOut(): void {
    this.#timer = undefined;
    this.#timedOutHandover = this.#waiters[0]?.isOver;
    for (const { resume } of this.#waiters.splice(0)) resume(false);
  }
}
