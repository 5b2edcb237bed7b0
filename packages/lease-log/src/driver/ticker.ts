/** The timer that drives the protocol: ticks every `tickMs`, or less often while the member is idle. */
import type { Input } from "../core/types.ts";
import type { LogClock, LogTiming } from "../options.ts";

interface TickerSettings {
  readonly clock: Pick<LogClock, "after">;
  readonly timing: Pick<LogTiming, "tickMs">;
}

interface TickerHooks {
  tick(): void;
  /** Asked after each tick: how long the next one may wait. */
  tickDelayMs(): number;
  /** Told how long it is until the next tick. */
  scheduled?(ms: number): void;
}

export class Ticker {
  readonly #clock: Pick<LogClock, "after">;
  readonly #tickMs: number;
  readonly #hooks: TickerHooks;
  #cancel: (() => void) | undefined;
  #isIdle = false;
  #isStopped = false;

  constructor({ clock, timing }: TickerSettings, hooks: TickerHooks) {
    this.#clock = clock;
    this.#tickMs = timing.tickMs;
    this.#hooks = hooks;
  }

  /** Returns a function that stops the timer. */
  start(): () => void {
    this.#schedule(this.#tickMs);
    return () => {
      this.#isStopped = true;
      this.#cancel?.();
    };
  }

  /** Call this for each input of the core. Most end an idle interval: the next tick comes after `tickMs` again. */
  onInput(input: Input): void {
    if (this.#isIdle && needsTick(input)) this.#schedule(this.#tickMs);
  }

  #schedule(waitMs: number): void {
    this.#cancel?.();
    if (this.#isStopped) return;
    this.#isIdle = waitMs > this.#tickMs;
    this.#hooks.scheduled?.(waitMs);
    this.#cancel = this.#clock.after(waitMs, () => this.#run());
  }

  #run(): void {
    this.#isIdle = false;
    this.#hooks.tick();
    this.#schedule(Math.max(this.#tickMs, this.#hooks.tickDelayMs()));
  }
}

/**
 * Whether the input may leave work for a tick. Messages are handled at once, except a status report: it may announce
 * that the primary has stepped down, and only a tick checks whether the Lease can be taken.
 */
function needsTick(input: Input): boolean {
  return input.type === "message" ? input.message.type === "report" : input.type !== "lease";
}
