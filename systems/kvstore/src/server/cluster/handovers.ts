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
   * Set while a handover has outlasted the limit. Then nobody waits: each command of a pipeline would do so anew, and
   * hold up those for other slots behind it.
   */
  #isOverdueOver: (() => boolean) | undefined;

  constructor(shards: Pick<Shards, "subscribe">) {
    shards.subscribe(() => this.#review());
  }

  /** Resolves with true once `isOver` says so, or with false if the handover takes too long. */
  until(isOver: () => boolean): Promise<boolean> {
    if (this.#isOverdueOver || isOver()) return Promise.resolve(isOver());
    this.#timer ??= setTimeout(() => this.#giveUp(), MAX_WAIT_MS).unref();
    return new Promise((resume) => this.#waiters.push({ isOver, resume }));
  }

  #review(): void {
    if (this.#isOverdueOver?.()) this.#isOverdueOver = undefined;
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters)
      if (waiter.isOver()) waiter.resume(true);
      else this.#waiters.push(waiter);
    if (this.#waiters.length > 0) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #giveUp(): void {
    this.#timer = undefined;
    this.#isOverdueOver = this.#waiters[0]?.isOver;
    for (const { resume } of this.#waiters.splice(0)) resume(false);
  }
}
