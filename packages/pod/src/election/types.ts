/** The types of the election: a Lease as one observer sees it, a term won on it, and the interface of a contender. */

/** The Lease as last read or written by this process. */
export interface LeaseRecord {
  /** `spec.holderIdentity`: the holder's pod name; undefined when free or absent. */
  readonly holder: string | undefined;
  /** Fencing epoch of the current or last holder: `spec.leaseTransitions` + 1; 0 if there is no Lease. */
  readonly epoch: number;
  /** Grows with every write within an epoch, and so reveals a rollback: `spec.renewTime` in microseconds. */
  readonly renewal?: number | undefined;
  /** Set if the object was made from a saved Lease, and nobody has held it since. Since 0.4.0. */
  readonly isCopy?: boolean | undefined;
  readonly annotations: Readonly<Record<string, string>>;
}

/**
 * One uninterrupted hold of the Lease.
 *
 * Invariants: (1) epochs grow strictly over all terms of a Lease, a restarted container's included; (2) `signal` aborts
 * before anyone else could get the Lease, even if clock rates differ by up to 10 %, unless `takeEarly` is used; (3)
 * once `isValid()` has returned false, it never returns true again.
 */
export interface Term {
  readonly epoch: number;
  /** Aborts when the term ends, with the reason. */
  readonly signal: AbortSignal;
  /**
   * Compares the monotonic clock with the renew deadline, so it is right even if timers are late. Call it before you
   * publish anything.
   */
  isValid(): boolean;
  /** Milliseconds until the term ends unless it is renewed; 0 once it is over. */
  remainingMs(): number;
}

/** A candidate's answer to whether it may take the Lease. */
export type Candidacy =
  | {
      /** Annotations written in the same PUT as the acquisition; null removes one. */
      readonly annotations?: Readonly<Record<string, string | null>>;
      /** The new epoch will be greater than this one, which is the highest that the candidate's data has seen. */
      readonly epochAbove?: number;
    }
  /**
   * Give `retryMs` for reasons that pass quickly: the election asks again after that time if it is earlier than its
   * next regular attempt.
   */
  | { readonly abstain: string; readonly retryMs?: number };

export interface Election {
  /** Which Lease this is, for messages. */
  readonly leaseRef?: { readonly name: string; readonly namespace?: string | undefined } | undefined;
  /** The Lease as last observed; undefined before the first successful read. */
  readonly observed: LeaseRecord | undefined;
  /** The current term while this process leads. */
  readonly term: Term | undefined;
  /** The clock that terms are measured by, in milliseconds. */
  now(): number;
  /** Starts to contend for the Lease. Idempotent. */
  start(): Promise<void>;
  /** Ends the term if there is one, releases the Lease, and stops contending. Idempotent. */
  stop(): Promise<void>;
  /**
   * Ends the current term and releases the Lease. Contends again after one lease duration, or sooner if `handTo` did
   * not take it.
   */
  stepDown(reason: string, handTo?: string): Promise<void>;
  /**
   * Changes the Lease's annotations while this process leads, by a versioned PUT of the whole object. Conflicts caused
   * by others are retried. Resolves once the write is acknowledged. Until then, `change` may be called again with newer
   * annotations. If the outcome is unknown (a timeout), the Lease is read until the outcome is known or the term ends.
   * Rejects with ElectionError `not-leader` once the term is over. With `retries: false`, it also rejects as soon as a
   * request fails, although the change may have been written.
   */
  annotate(
    change: (annotations: Readonly<Record<string, string>>) => Readonly<Record<string, string | null>>,
    options?: { readonly retries?: boolean },
  ): Promise<LeaseRecord>;
  /** Promises that no term begins here for `ms`. Replicas use it to let their leader go on while the API is down. */
  yieldFor(ms: number): void;
  /**
   * Looks at the Lease now, and from then on takes it from its holder before it ends if `rules` allow that. `candidacy`
   * is still asked, too. Terms then overlap, so use this only with other fencing, such as a replicated log has.
   */
  takeEarly(rules: EarlyRules): void;
  /** Calls `listener` with the current state, then with each change of `observed` or `term` in order, until `stop`. */
  subscribe(listener: ElectionListener): () => void;
}

/** The safety rules for fast failover, in which a Lease is taken before it expires. */
export interface EarlyRules {
  /** Whether the Lease, as it was just read, may be taken from its holder now. */
  mayTake(record: LeaseRecord): boolean;
  /**
   * Asked by a holder that finds the Lease rolled back: whether nobody can have taken the Lease since the holder sent
   * its last write, `sinceMs` ago.
   */
  isUndisputed(sinceMs: number): boolean;
}

export interface ElectionState {
  readonly observed: LeaseRecord | undefined;
  readonly term: Term | undefined;
}

export type ElectionListener = (state: ElectionState) => void;

export interface ElectionTiming {
  /** `LEASE_TTL_SECONDS` x 1000; default 15 000. */
  readonly leaseDurationMs: number;
  /** A holder that has not renewed for this long stops leading; default 2/3 of the duration. */
  readonly renewDeadlineMs: number;
  /** Base interval between attempts, to which jitter is added; default 2/15 of the duration. */
  readonly retryPeriodMs: number;
}
