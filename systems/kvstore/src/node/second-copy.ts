/**
 * The default of MIN_IN_SYNC: a store of three or more members acknowledges no write that only one disk has.
 *
 * A fixed 2 would stop a store that is scaled to one, and would change running stores with an upgrade. So the primary
 * keeps the number in an annotation of the Lease, which a store has only if it was founded with it. The size comes
 * from the StatefulSet, since lost pods look like pods that were scaled away.
 */
import { type Candidacy, inSyncOf, isFirstStart, MIN_IN_SYNC_ANNOTATION } from "@coracle/lease-log";
import { type Election, type LeaseRecord, type Logger, leaseExists, type Phase } from "@coracle/pod";
import { messageOf } from "../errors.ts";
import { runEvery } from "../shared-timers.ts";

const FULL_SIZE = 3;
const POLL_MS = 1000;

export interface SecondCopyOptions {
  /** False if MIN_IN_SYNC is set, or there is no replication. */
  readonly isAutomatic: boolean;
  /** How many members this group should have. */
  readonly readSize: () => Promise<number>;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** It rises only while three are in sync, so an operator can lower it for the time of an outage. */
export async function nextMinimum(
  { isAutomatic, readSize }: Omit<SecondCopyOptions, "logger">,
  current: string,
  inSync: number,
): Promise<string> {
  if (!isAutomatic) return "1";
  if (current === "1") return inSync >= FULL_SIZE && (await readSize()) >= FULL_SIZE ? "2" : current;
  if (inSync >= FULL_SIZE) return current;
  const size = await readSize();
  // A store that is being stopped will come back.
  return size > 0 && size < FULL_SIZE ? "1" : current;
}

export class SecondCopy {
  readonly #options: SecondCopyOptions;
  /** The annotation as last seen. It outlives a deleted Lease. */
  #minimum: string | undefined;
  #reviewing: Promise<void> | undefined;
  #lastFailure = "";

  constructor(options: SecondCopyOptions) {
    this.#options = options;
  }

  /** Adds the annotation to a candidacy that founds the group, or creates its Lease again. */
  annotate(record: LeaseRecord | undefined, candidacy: Candidacy): Candidacy {
    const carried = leaseExists(record) ? undefined : this.#minimum;
    const minimum = isFirstStart(candidacy) ? "1" : carried;
    if (minimum === undefined || "abstain" in candidacy) return candidacy;
    return { ...candidacy, annotations: { ...candidacy.annotations, [MIN_IN_SYNC_ANNOTATION]: minimum } };
  }

  phase(election: Election): Phase {
    let cancels: readonly (() => void)[] = [];
    const review = (): void => {
      if (leaseExists(election.observed)) this.#minimum = election.observed?.annotations[MIN_IN_SYNC_ANNOTATION];
      this.#reviewing ??= this.#review(election).finally(() => {
        this.#reviewing = undefined;
      });
    };
    return {
      name: "second-copy",
      start: () => {
        cancels = [runEvery(POLL_MS, review), election.subscribe(review)];
      },
      stop: () => {
        for (const cancel of cancels) cancel();
      },
    };
  }

  async #review(election: Election): Promise<void> {
    const { logger } = this.#options;
    const [current, inSync] = [this.#minimum, inSyncOf(election.observed?.annotations)];
    if (!election.term || current === undefined || !inSync) return;
    try {
      const minimum = await nextMinimum(this.#options, current, inSync.members.length);
      if (minimum === current) return;
      await election.annotate(() => ({ [MIN_IN_SYNC_ANNOTATION]: minimum }));
      logger.info("the default of MIN_IN_SYNC has changed", { minimum });
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.#lastFailure) logger.warn("could not adapt MIN_IN_SYNC to the store's size", { reason });
      this.#lastFailure = reason;
    }
  }
}
