/** Starts a term with its tasks when this sequencer becomes the leader, and ends it when it no longer is. */
import { pause } from "@coracle/base/async";
import type { Bytes } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import { MojaveError, messageOf } from "../errors.ts";
import { type StepDownOptions, type WatchedTerm, watchLeader } from "../leader/step-down.ts";
import { type Failure, Supervisor } from "../leader/supervisor.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { waitForEvent } from "../leader/wait-for-event.ts";
import type { RecordChange } from "../records/records.ts";
import { hasWork } from "./block-producer.ts";
import { sequencersKey } from "./bootstrap.ts";
import type { Sequencer } from "./open.ts";
import { propose } from "./propose.ts";

export interface LeadershipOptions {
  readonly sequencer: Sequencer;
  readonly tasks: readonly LeaderTask[];
  readonly watchdog: Pick<StepDownOptions, "election" | "blockMs" | "pollMs" | "now">;
  readonly configuredKey: Bytes | undefined;
  readonly testCoins: bigint;
  readonly logger: Logger;
}

export interface Leadership {
  /** The tasks that are failing. Empty if this sequencer does not lead. */
  readonly failures: readonly Failure[];
  /** Resolves once all tasks have ended. */
  stop(): Promise<void>;
}

export function followLeadership(options: LeadershipOptions): Leadership {
  const { sequencer, logger } = options;
  const supervisor = new Supervisor(options.tasks);
  const watchdog: StepDownOptions = {
    ...sequencer,
    ...options.watchdog,
    failures: () => supervisor.failures,
    hasWork: () => hasWork(sequencer.records, sequencer.node),
  };
  let current: { readonly epoch: number; readonly end: AbortController } | undefined;
  let runningTerms: Promise<unknown> = Promise.resolve();
  const endTerm = (why: string) => {
    if (!current) return;
    logger.info("leads no more", { epoch: current.epoch, height: heightOf(sequencer), reason: why });
    current.end.abort();
    current = undefined;
  };
  const unsubscribe = sequencer.log.subscribe(({ role, epoch, primary }) => {
    if (role === "primary" && current?.epoch === epoch) return;
    endTerm(primary === undefined ? "the Lease was lost or let go" : `${primary} leads`);
    if (role !== "primary") return;
    const end = new AbortController();
    current = { epoch, end };
    const term = termOf(options, epoch, end.signal);
    // Wait for the tasks of the last term, which may take a moment to end.
    runningTerms = Promise.all([
      runningTerms.then(() => runTerm(options, supervisor, term)),
      watchLeader(watchdog, term),
    ]);
  });
  return {
    get failures() {
      return supervisor.failures;
    },
    stop: async () => {
      unsubscribe();
      endTerm("it stops");
      await runningTerms;
    },
  };
}

const heightOf = ({ node }: Sequencer): string => String(node.chain.head.number);

const RETRY_MS = 250;

/** Runs until the term ends. If the term can't begin, for instance because the disk is full, it tries again. */
async function runTerm(options: LeadershipOptions, supervisor: Supervisor, term: WatchedTerm): Promise<void> {
  const { epoch, signal } = term;
  while (!signal.aborted) {
    try {
      return await supervisor.run(await beginTerm(options, term), options.sequencer.gate.whyHeld() !== undefined);
    } catch (error) {
      if (signal.aborted) return;
      options.logger.warn("the term has not begun yet", { epoch, reason: messageOf(error) });
      await pause(RETRY_MS, signal);
    }
  }
}

function termOf({ sequencer, logger }: LeadershipOptions, epoch: number, signal: AbortSignal): WatchedTerm {
  const { log, node, records } = sequencer;
  const record = async (changes: readonly RecordChange[]): Promise<void> => {
    if (signal.aborted) throw new MojaveError("not-leader", "The term is over.");
    await propose(log, { kind: "records", changes });
  };
  return { epoch, signal, chain: node.chain, records, logger, record };
}

async function beginTerm(options: LeadershipOptions, term: WatchedTerm): Promise<Term> {
  const { sequencer, logger } = options;
  // After this, everything that earlier leaders acknowledged is here.
  await sequencer.log.readBarrier();
  sequencer.state.requireSealedBlocks();
  const key = await sequencersKey({ ...options, ...term });
  logger.info("leads", { epoch: term.epoch, height: heightOf(sequencer), reason: "holds the Lease" });
  const nextChange = (maxMs: number) => waitForEvent(maxMs, term.signal, (wake) => sequencer.state.subscribe(wake));
  return { ...term, key, nextChange };
}
