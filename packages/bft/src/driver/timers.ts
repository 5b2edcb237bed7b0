/** Consensus timeouts. The pause between two blocks is extended while the application has nothing to decide. */
import type { Timer } from "../core/types.ts";
import type { Settings } from "../options.ts";

export class Timers {
  readonly #settings: Settings;
  readonly #onTimeout: (timer: Timer) => void;
  readonly #running = new Set<NodeJS.Timeout>();
  /** The extended pauses. There may be several, because the timer of a skipped pause fires during a later height. */
  readonly #idlePauses = new Set<() => void>();

  constructor(settings: Settings, onTimeout: (timer: Timer) => void) {
    this.#settings = settings;
    this.#onTimeout = onTimeout;
  }

  begin(timer: Timer, ms: number): void {
    this.#after(ms, () => {
      const { timing, application } = this.#settings;
      if (timer.step === "pause" && timing.idleMs > 0 && application.isIdle?.())
        this.#extendPause(timer, timing.idleMs);
      else this.#onTimeout(timer);
    });
  }

  /** Ends a pause that was extended because the application is idle. */
  wake(): void {
    for (const end of [...this.#idlePauses]) end();
  }

  clear(): void {
    for (const timeout of this.#running) clearTimeout(timeout);
    this.#running.clear();
    this.#idlePauses.clear();
  }

  #extendPause(timer: Timer, ms: number): void {
    const end = () => {
      this.#idlePauses.delete(end);
      this.#running.delete(timeout);
      clearTimeout(timeout);
      this.#onTimeout(timer);
    };
    const timeout = this.#after(ms, end);
    this.#idlePauses.add(end);
  }

  #after(ms: number, action: () => void): NodeJS.Timeout {
    const timeout = setTimeout(() => {
      this.#running.delete(timeout);
      action();
    }, ms);
    this.#running.add(timeout);
    return timeout;
  }
}
