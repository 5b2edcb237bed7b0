/** The election's access to the Lease: caches the last read, times out requests, and tracks uncertain writes. */
import type { Lease } from "kubernetes-types/coordination/v1.js";
import type { PodClock } from "../clock.ts";
import { ElectionError, messageOf } from "../errors.ts";
import type { Logger } from "../logging/types.ts";
import { withTimeout } from "./calls.ts";
import { type Observation, observe } from "./decide.ts";
import {
  type CandidateIdentity,
  heartbeatOf,
  isHeldBy,
  isHeldByPredecessor,
  isOlder,
  isSameRecord,
  recordOf,
  reinstated,
  released,
} from "./lease.ts";
import type { LeaseAccess } from "./options.ts";
import type { ElectionTiming, LeaseRecord } from "./types.ts";

export interface LeaseHandleOptions {
  readonly access: LeaseAccess;
  readonly me: CandidateIdentity;
  readonly timing: ElectionTiming;
  readonly clock: PodClock;
  readonly logger: Logger;
  /** Called after the record changed, but not after a mere renewal. */
  readonly onChange: () => void;
  /**
   * Whether this process holds a valid term, and nobody can have taken the Lease since this process sent its last
   * write, `sinceMs` ago.
   */
  readonly isHolding: (sinceMs: number) => boolean;
  readonly callTimeoutMs: () => number;
}

const RELEASE_ATTEMPTS = 3;

const isOurs = (record: LeaseRecord, me: CandidateIdentity): boolean =>
  isHeldBy(record, me) || isHeldByPredecessor(record, me);

export class LeaseHandle {
  readonly #options: LeaseHandleOptions;
  #observation: Observation | undefined;
  /** The Lease as this process last wrote it. */
  #lastWritten: Lease | undefined;
  #lastWriteSentAt = 0;
  #highestEpoch = 0;
  #isUncertain = false;

  constructor(options: LeaseHandleOptions) {
    this.#options = options;
  }

  get observation(): Observation | undefined {
    return this.#observation;
  }

  /** The highest epoch ever seen, so that epochs don't start over when the Lease is deleted and created again. */
  get highestEpoch(): number {
    return this.#highestEpoch;
  }

  /** Whether a write was sent whose outcome is unknown. Read the Lease then before anything else. */
  get isUncertain(): boolean {
    return this.#isUncertain;
  }

  /** Calls `onChange` whenever the Lease changes or is renewed. Does nothing if the store can't be watched. */
  async watchChanges(stop: AbortSignal, onChange: () => void): Promise<void> {
    const readings = this.#options.access.watch?.(stop);
    if (!readings) return;
    try {
      for await (const lease of readings) if (this.#hasChanged(lease)) onChange();
    } catch (error) {
      this.#warn("the Lease can't be watched; polling it instead", error);
    }
  }

  /** Whether `lease` differs from the cached one, if only by a renewal. */
  #hasChanged(lease: Lease | undefined): boolean {
    const known = this.#observation?.lease;
    if (known === undefined || lease === undefined) return known !== lease;
    return heartbeatOf(known) !== heartbeatOf(lease) || !isSameRecord(recordOf(known), recordOf(lease));
  }

  async read(stop: AbortSignal): Promise<void> {
    const { access } = this.#options;
    const lease = await this.#call("read the Lease", stop, (signal) => access.read(signal));
    this.#isUncertain = false;
    this.#observe(lease && this.#undoRollback(lease));
  }

  /**
   * During a term, nobody else has a reason to write the Lease. If it reads older than what this process wrote, someone
   * has restored a backup. The holder then relies on what it last wrote, and writes that again with its next renewal.
   */
  #undoRollback(lease: Lease): Lease {
    const own = this.#lastWritten;
    if (!own || !isOlder(recordOf(lease), recordOf(own))) return lease;
    if (!this.#options.isHolding(this.#options.clock.now() - this.#lastWriteSentAt)) return lease;
    this.#options.logger.warn("the Lease was put back to an older state; its holder writes the present one again", {
      epoch: recordOf(own).epoch,
      found: recordOf(lease).epoch,
    });
    return reinstated(lease, own);
  }

  /** Creates the Lease if none was seen, else replaces it. False on a conflict; throws if the outcome is unknown. */
  async write(operation: string, lease: Lease, stop: AbortSignal): Promise<boolean> {
    const { access, clock } = this.#options;
    const sentAt = clock.now();
    const isNew = this.#observation?.lease === undefined;
    this.#isUncertain = true;
    const answer = await this.#call(operation, stop, (signal) =>
      isNew ? access.create(lease, signal) : access.replace(lease, signal),
    );
    // `#isUncertain` stays set: the cached Lease is outdated, and must be read again.
    if (answer === "conflict") return false;
    this.#isUncertain = false;
    this.#lastWritten = answer;
    this.#lastWriteSentAt = sentAt;
    this.#observe(answer);
    return true;
  }

  /**
   * Releases the Lease if it is in this process's name, or in that of an earlier process of this pod. Throws if it
   * could not be released; it then expires.
   */
  async release(handTo: string | undefined, stop: AbortSignal): Promise<void> {
    const { me, clock } = this.#options;
    for (let attempt = 0; attempt < RELEASE_ATTEMPTS; attempt++) {
      if (this.#isUncertain) await this.read(stop);
      const lease = this.#observation?.lease;
      if (!lease || !isOurs(recordOf(lease), me)) return;
      const isReleased = await this.write("release the Lease", released(lease, clock.wallMs(), handTo), stop).catch(
        (error: unknown) => this.#warn("the Lease could not be released", error),
      );
      if (isReleased) return;
    }
  }

  /** Releases the Lease at shutdown, and gives up after `ms`. Never rejects. */
  async releaseWithin(ms: number, handTo: string | undefined): Promise<void> {
    const limit = new AbortController();
    const timeoutError = new ElectionError("deadline", `no release within ${ms} ms`);
    const cancel = this.#options.clock.after(ms, () => limit.abort(timeoutError));
    await this.release(handTo, limit.signal).catch((error: unknown) =>
      this.#warn("the Lease could not be released; it will expire", error),
    );
    cancel();
  }

  #warn(message: string, error: unknown): false {
    this.#options.logger.warn(message, { reason: messageOf(error) });
    return false;
  }

  #call<T>(operation: string, stop: AbortSignal, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { clock, callTimeoutMs } = this.#options;
    return withTimeout(operation, clock, callTimeoutMs(), stop, run);
  }

  #observe(lease: Lease | undefined): void {
    const { clock, timing, onChange } = this.#options;
    const before = this.#observation?.record;
    this.#observation = observe(this.#observation, lease, clock.now(), timing.leaseDurationMs);
    this.#highestEpoch = Math.max(this.#highestEpoch, this.#observation.record.epoch);
    if (!isSameRecord(before, this.#observation.record)) onChange();
  }
}
