/**
 * Ends the leases whose keys a restore has changed (`store/stale-leases.ts`).
 *
 * The restore's own entry can't remove them: members of earlier versions would apply it differently. So each member
 * notes them, refuses to renew them, and proposes an ordinary expiry, which all versions apply alike. Every member
 * does so, because the leader may run an earlier version, and the member that served the restore may have died.
 */
import type { Store } from "../store/types.ts";
import type { Proposer } from "./proposer.ts";
import type { Quota } from "./quota.ts";

const MAX_LEASES_PER_PROPOSAL = 1000;

export class StaleLeases {
  readonly #store: Pick<Store, "staleLeases" | "lease">;
  readonly #proposer: Proposer;
  readonly #quota: Pick<Quota, "deletableKeys">;
  #ending: Promise<void> | undefined;

  constructor(store: Pick<Store, "staleLeases" | "lease">, proposer: Proposer, quota: Pick<Quota, "deletableKeys">) {
    this.#store = store;
    this.#proposer = proposer;
    this.#quota = quota;
  }

  /** Never rejects. Call it a few times a second: the next call takes care of what this one leaves. */
  async end(): Promise<void> {
    if (this.#store.staleLeases.size === 0) return;
    this.#ending ??= this.#expireAll()
      .catch(() => undefined)
      .finally(() => {
        this.#ending = undefined;
      });
    await this.#ending;
  }

  async #expireAll(): Promise<void> {
    // A member that replays its log has yet to see that they ended, and that their ids were used again.
    await this.#proposer.barrier();
    for (let left = Number.POSITIVE_INFINITY; this.#store.staleLeases.size < left;) {
      left = this.#store.staleLeases.size;
      const leases = this.#nextBatch();
      if (leases.length > 0) await this.#proposer.propose("leaseExpire", { leases });
    }
  }

  #nextBatch(): { id: bigint; renewals: number }[] {
    const batch: { id: bigint; renewals: number }[] = [];
    let keysLeft = this.#quota.deletableKeys;
    for (const id of this.#store.staleLeases) {
      const lease = this.#store.lease(id);
      if (lease === undefined || lease.keys.size > keysLeft) continue;
      keysLeft -= lease.keys.size;
      if (batch.push({ id, renewals: lease.renewals }) === MAX_LEASES_PER_PROPOSAL) break;
    }
    return batch;
  }
}
