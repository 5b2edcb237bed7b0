import { ElectionError } from "../errors.ts";
import { withChange } from "./lease.ts";
import type { LeaseRecord } from "./types.ts";

export type AnnotationChange = (
  annotations: Readonly<Record<string, string>>,
) => Readonly<Record<string, string | null>>;

interface Pending {
  readonly change: AnnotationChange;
  readonly resolve: (record: LeaseRecord) => void;
  readonly reject: (error: unknown) => void;
  readonly isRetried: boolean;
}

const MAX_PENDING = 1000;

/**
 * Annotation changes that wait for the holder's next write. They are written together with a renewal, many in one PUT.
 * After a failed write they are computed again from what was read. So if only the answer was lost, a change may be
 * applied to its own result, and must then give the same result again.
 */
export class PendingAnnotations {
  #pending: Pending[] = [];

  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  add(change: AnnotationChange, isRetried = true): Promise<LeaseRecord> {
    return new Promise((resolve, reject) => {
      if (this.#pending.length < MAX_PENDING) this.#pending.push({ change, resolve, reject, isRetried });
      else reject(new ElectionError("not-leader", `more than ${MAX_PENDING} changes of the Lease are waiting`));
    });
  }

  /**
   * Applies the waiting changes to `current`. Call `written` once the result is written. A change that throws is
   * rejected and left out.
   */
  apply(current: Readonly<Record<string, string>>): {
    readonly change: Readonly<Record<string, string | null>>;
    readonly written: (record: LeaseRecord) => void;
  } {
    let change: Readonly<Record<string, string | null>> = {};
    const batch = this.#pending.filter((entry) => {
      try {
        change = { ...change, ...entry.change(withChange(current, change)) };
        return true;
      } catch (error) {
        entry.reject(error);
        return false;
      }
    });
    this.#pending = batch.slice();
    return { change, written: (record) => this.#settle(batch, record) };
  }

  /** Call this when a request has failed. */
  rejectUnretried(error: unknown): void {
    for (const entry of this.#pending) if (!entry.isRetried) entry.reject(error);
    this.#pending = this.#pending.filter(({ isRetried }) => isRetried);
  }

  rejectAll(error: unknown): void {
    for (const entry of this.#pending.splice(0)) entry.reject(error);
  }

  #settle(batch: readonly Pending[], record: LeaseRecord): void {
    this.#pending = this.#pending.filter((entry) => !batch.includes(entry));
    for (const entry of batch) entry.resolve(record);
  }
}
