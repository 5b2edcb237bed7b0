/**
 * Decides which blocks `--min-retain-blocks` may prune: those that no proof, commitment or payout needs. It also makes
 * checkpoints, copies of the state from which proofs can start once the earlier blocks are gone.
 */
import type { Chain } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import { batchOf } from "../batch/batch.ts";
import { lastProven } from "../batch/proof.ts";
import { firstNeededHeight } from "../bridge/ledger/cursors.ts";
import { messageOf } from "../errors.ts";
import type { Checkpoints } from "../records/checkpoints.ts";
import type { Records } from "../records/records.ts";
import { firstUnpublished, isPublishing } from "../settlement/backlog.ts";
import { settledHeight } from "../settlement/status.ts";

export interface RetentionOptions {
  readonly blocks: bigint;
  readonly chain: Pick<Chain, "state">;
  readonly records: Records;
  readonly checkpoints: Checkpoints;
  readonly logger: Logger;
}

export class Retention {
  readonly #options: RetentionOptions;
  readonly #stopping = new AbortController();
  #checkpointInProgress: Promise<void> | undefined;
  /** The height at which the last checkpoint was begun, so that one that fails is not tried with every block. */
  #triedAt = 0n;

  constructor(options: RetentionOptions) {
    this.#options = options;
  }

  /** The height of the oldest block to keep when this one is added. */
  keepFrom(head: bigint): bigint {
    const { blocks, chain, records, checkpoints } = this.#options;
    const proven = batchOf(records, lastProven(records))?.last ?? 0n;
    const provenCheckpoint = checkpoints.upTo(proven) ?? 0n;
    const newest = checkpoints.newest ?? 0n;
    // While a checkpoint waits for proofs, a later one would be of no use.
    if (newest === provenCheckpoint && head - provenCheckpoint >= blocks / 2n && head - this.#triedAt >= blocks / 100n)
      this.#makeCheckpoint(head, provenCheckpoint);
    const oldestRetained = head - blocks + 1n;
    if (oldestRetained <= 1n) return 0n;
    const unpublished = isPublishing(records) ? firstUnpublished(records, settledHeight(records) ?? 0n) : head;
    return [oldestRetained, provenCheckpoint, unpublished, firstNeededHeight(records, chain.state) ?? head].reduce(
      (a, b) => (a < b ? a : b),
    );
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#checkpointInProgress;
  }

  #makeCheckpoint(head: bigint, provenCheckpoint: bigint): void {
    const { checkpoints, logger } = this.#options;
    const { signal } = this.#stopping;
    if (this.#checkpointInProgress || signal.aborted) return;
    this.#triedAt = head;
    checkpoints.forget(provenCheckpoint);
    this.#checkpointInProgress = checkpoints
      .make(signal)
      .catch((error: unknown) => {
        if (!signal.aborted) logger.warn("no checkpoint was made, so old blocks stay", { reason: messageOf(error) });
      })
      .finally(() => {
        this.#checkpointInProgress = undefined;
      });
  }
}
