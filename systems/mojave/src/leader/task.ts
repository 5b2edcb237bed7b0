/** The tasks of the leader, besides following the chain. Every sequencer has them, but only the leader runs them. */
import type { Bytes, Chain } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import type { RecordChange, Records } from "../records/records.ts";

export interface LeaderTask {
  readonly name: string;
  /**
   * Whether the rollup stops without this task. If it keeps failing, the leader gives the Lease to another sequencer.
   * Other tasks are simply tried again.
   */
  readonly isVital: boolean;
  /**
   * Works until the term's signal aborts, and then ends soon. The next leader knows only the chain and the records, so
   * any work that was not recorded is lost. If this returns earlier or throws, the supervisor restarts it with backoff.
   * The failure is reported until the task calls `onWorking`, or has run for a minute.
   */
  run(term: Term, onWorking?: () => void): Promise<void>;
}

/** One term of leadership, as tasks see it. */
export interface Term {
  readonly epoch: number;
  /** Aborts when the term ends, for whatever reason. */
  readonly signal: AbortSignal;
  /** The private key with which the sequencers began. For the one that seals now, see `sealingOf`. */
  readonly key: Bytes;
  /** The chain as every in-sync sequencer has it. Tasks must only read it: blocks are added through the log. */
  readonly chain: Chain;
  readonly records: Records;
  readonly logger: Logger;
  /**
   * Resolves once every in-sync sequencer has the changes. Only then may their effects become visible outside.
   *
   * Rejects with `not-leader` if the term is over. The changes may still have been made; the next leader will see
   * whether they were.
   */
  record(changes: readonly RecordChange[]): Promise<void>;
  /** Resolves when the chain or the records have changed, after this many milliseconds, or when the term ends. */
  nextChange(maxMs: number): Promise<void>;
}
