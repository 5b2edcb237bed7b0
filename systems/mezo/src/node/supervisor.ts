/**
 * Runs the parts of a node that use its data. At the first sign of damage it stops them all, has the data repaired, and
 * starts them again. The process goes on meanwhile, so that probes, metrics and `coracle verify` can say what is wrong.
 */
import { once } from "node:events";
import { type Damage, DamageError, damageIn, type Pace } from "@coracle/base/integrity";
import type { Logger } from "@coracle/pod";
import { MezoError } from "../errors.ts";
import type { Repair } from "./repair.ts";

/** The time from opening the data until closing it. */
export interface Session {
  /** Aborts when the parts must stop. */
  readonly signal: AbortSignal;
  /** Adds what stops a part. The last one added runs first. */
  defer(stop: () => unknown): void;
  /** Ends the session: for a repair if the error is damage, and otherwise for good. */
  fail(error: unknown): void;
  onDamage(damage: Damage): void;
}

export interface SupervisorOptions {
  /** Starts all parts. Resolves with the function that scrubs their files. */
  readonly start: (session: Session) => Promise<(pace: Pace) => Promise<void>>;
  readonly repair: Repair;
  /** Whether the parts go on for as long as they can. Never for a key or the sign state. */
  readonly ignoresDamage: boolean;
  readonly logger: Logger;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  /** Undefined unless all parts have started. */
  #running: { readonly session: Session; readonly scrub: (pace: Pace) => Promise<void> } | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** Rejects, with all parts stopped, when `signal` aborts or a part fails for another reason than damage. */
  async run(signal: AbortSignal, onStarted: () => void): Promise<never> {
    for (;;) {
      await this.#options.repair.prepare(signal);
      signal.throwIfAborted();
      const reason = await this.#runSession(signal, onStarted);
      if (!damageIn(reason)) throw reason;
    }
  }

  onDamage(damage: Damage): void {
    this.#running?.session.onDamage(damage);
  }

  async scrub(pace: Pace): Promise<void> {
    const running = this.#running;
    const requireOpen = (): void => {
      if (!running || running !== this.#running) throw new MezoError("missing", "the chain is not open");
    };
    // What a check finds in files that were closed or moved under it means nothing.
    try {
      await running?.scrub((progress) => pace(progress).then(requireOpen));
    } finally {
      requireOpen();
    }
  }

  /** Resolves with the reason why it has ended. */
  async #runSession(outer: AbortSignal, onStarted: () => void): Promise<unknown> {
    const { start, logger } = this.#options;
    const stops: (() => unknown)[] = [];
    const session = this.#createSession((stop) => stops.unshift(stop));
    const end = () => session.fail(outer.reason);
    outer.addEventListener("abort", end);
    try {
      this.#running = { session, scrub: await start(session) };
      session.signal.throwIfAborted();
      onStarted();
      await once(session.signal, "abort");
    } catch (error) {
      session.fail(error);
    }
    outer.removeEventListener("abort", end);
    this.#running = undefined;
    for (const stop of stops)
      await Promise.resolve()
        .then(stop)
        .catch((error: unknown) => logger.error("a part failed to stop; going on", { error }));
    return session.signal.reason;
  }

  #createSession(defer: Session["defer"]): Session {
    const { repair, ignoresDamage, logger } = this.#options;
    const ending = new AbortController();
    const fail = (error: unknown): void => {
      const damage = damageIn(error);
      if (damage && !ending.signal.aborted) repair.report(damage);
      ending.abort(error);
    };
    const onDamage = (damage: Damage): void => {
      if (!ignoresDamage || repair.planFor(damage).from !== "peers") fail(new DamageError(damage));
      else logger.warn("going on with damaged data, because IGNORE_DAMAGE is set", { ...damage });
    };
    return { signal: ending.signal, defer, fail, onDamage };
  }
}
