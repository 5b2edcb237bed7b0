/**
 * Plays a sequence of commands and losses on a small store, under a client that writes all the time. After each step an
 * operator does what `status` advises. No write may then be lost that a command has not announced, and the archive's
 * newest moment must be what the store had. The seed fixes the steps and their targets, but not the machine's timing.
 */
import { closeSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { formatTime, messageOf } from "@coracle/base";
import { Random } from "@coracle/sim";
import { defer, withCleanup } from "../../harness/cleanup.ts";
import { type Cluster, type ClusterOptions, startCluster } from "../cluster.ts";
import { check, isClaimed } from "./checks.ts";
import { Ledger } from "./ledger.ts";
import { Fault, type Life, type Mishap } from "./life.ts";
import { install, recover } from "./operator.ts";
import { describeOutcome, type Outcome } from "./page.ts";
import {
  type Action,
  checkSequence,
  drawSequence,
  FIRST_MEMBERS,
  formatSequence,
  parseSequence,
  stepOf,
} from "./sequence.ts";
import { type Recorder, Site } from "./site.ts";
import { type Store, storeNamed } from "./stores.ts";
import { drawSwarm } from "./swarm.ts";
import { Writer } from "./writer.ts";

export interface PlayOptions {
  /** How many steps are drawn, unless `play` names some. */
  readonly steps: number;
  readonly play: string;
  readonly seed: number;
  readonly checkout: string;
  /** The checkout that runs until the step `upgrade`. */
  readonly previous?: string | undefined;
  /** For each command and each wait. */
  readonly timeoutMs: number;
  /** Gets all that commands and pods print. */
  readonly record: Recorder;
  readonly signal: AbortSignal;
  readonly startCluster: (options: ClusterOptions) => Promise<Cluster>;
  /** Whether the seed leaves most kinds of steps out, and adds those of weather.ts. */
  readonly isSwarm?: boolean;
  readonly endsAtFault?: boolean;
  /** The archive's URL. Default: a folder. */
  readonly bucket?: string | undefined;
}

/** The client writes for this long before a step, so that each has writes that no check has seen. */
const LEAD_MS = 400;
const MAX_OVERLAP_DELAY_MS = 1500;
/** An agent may need a minute to find that a claim concerns its store. */
const NEXT_CLAIMS_MS = 70_000;

/** On the embedded cluster. `transcript` is the file for all that commands and pods print. */
export const playSteps = (
  system: string,
  options: Omit<PlayOptions, "record" | "startCluster"> & { readonly transcript: string },
) =>
  withCleanup(async () => {
    if (options.play) checkSequence(storeNamed(system), options.play);
    const outcome = await playOn(system, { ...options, startCluster, record: openTranscript(options.transcript) });
    return { faults: outcome.faults, paragraphs: describeOutcome(system, options, outcome) };
  });

export async function playOn(system: string, options: PlayOptions): Promise<Outcome> {
  const store = storeNamed(system);
  const random = new Random(options.seed);
  const drawing = random.fork();
  const weights = options.isSwarm ? drawSwarm(store, options.seed, drawing) : undefined;
  const drawn = drawSequence(store, options.steps, drawing, options.previous !== undefined, weights);
  const sequence = options.play ? parseSequence(options.play) : drawn;
  const outcome: Outcome = {
    played: [],
    faults: [],
    advised: [],
    mishaps: [],
    spared: [],
    acknowledged: 0,
    rebuilt: 0,
  };
  console.error(formatSequence(sequence));
  await withCleanup(async () => {
    const stop = new AbortController();
    const signal = AbortSignal.any([options.signal, stop.signal]);
    const life = await begin(store, { ...options, signal }, random, outcome);
    const writing = life.writer.run(signal);
    try {
      await install(life, FIRST_MEMBERS);
      await recover(life);
      await check(life);
      for (const actions of sequence)
        if (!options.endsAtFault || outcome.faults.length === 0) await play(life, actions, outcome);
    } catch (error) {
      if (options.signal.aborted) outcome.isInterrupted = true;
      else life.report(error instanceof Fault ? error.kind : "stuck", messageOf(error));
    }
    stop.abort();
    await writing;
    Object.assign(outcome, { acknowledged: life.writer.counts.acknowledged, rebuilt: life.archived.length });
  });
  return outcome;
}

function openTranscript(file: string): Recorder {
  const descriptor = openSync(file, "w");
  let isOpen = true;
  defer(() => {
    isOpen = false;
    closeSync(descriptor);
  });
  return (source, text) =>
    isOpen && writeSync(descriptor, `${text.replace(/^/gm, `${formatTime(Date.now())} ${source}: `)}\n`);
}

async function begin(store: Store, options: PlayOptions, random: Random, outcome: Outcome): Promise<Life> {
  const { checkout, previous = checkout, timeoutMs, signal, record } = options;
  const cluster = await options.startCluster({ checkout: previous, namespace: store.namespace, timeoutMs, signal });
  const [site, ledger] = [new Site(cluster, store.name, record), new Ledger()];
  return {
    site,
    store,
    ledger,
    writer: new Writer(site, store, ledger, random.fork()),
    random,
    checkout,
    archiveUrl: options.bucket ?? pathToFileURL(join(cluster.home, "archive")).href,
    snapshots: [],
    backupFiles: [],
    archived: [],
    advised: outcome.advised,
    running: new Set(),
    mishaps: outcome.mishaps,
    damages: { count: 0 },
    isAgentAway: false,
    hasGuard: false,
    report(kind, text) {
      outcome.faults.push({ step: outcome.played.length, kind, text });
      record("fault", `${kind}: ${text}`);
      console.error(`FAULT ${kind}: ${text}`);
    },
  };
}

const mishapOf = ({ mishap }: Action): Mishap | undefined =>
  typeof mishap === "object" ? (life) => stepOf(mishap).run(life, mishap.args) : mishap;

async function play(
  life: Life,
  actions: readonly Action[],
  { played, advised, mishaps, spared }: Outcome,
): Promise<void> {
  const { site, random } = life;
  const { signal } = site.cluster;
  const [startMs, advisedBefore, mishapsBefore] = [Date.now(), advised.length, mishaps.length];
  const title = `${played.push(actions)}. ${formatSequence([actions])}`;
  site.record("step", title);
  life.writer.hurry();
  const perform = async (action: Action, at: number): Promise<void> => {
    await sleep(LEAD_MS + at * random.int(MAX_OVERLAP_DELAY_MS), undefined, { signal });
    const { kind, run } = stepOf(action);
    if (kind === "loss") life.pendingMishap = mishapOf(action);
    await run(life, action.args, mishapOf(action));
  };
  await Promise.all(actions.map(perform));
  await recover(life);
  if (mishaps.length === mishapsBefore && actions.some(({ mishap }) => mishap)) spared.push(played.length);
  const facts = [`${await check(life)} keys`, `${Math.round((Date.now() - startMs) / 1000)} s`];
  // The next step could hide that the store is about to close.
  if (!life.isAgentAway && (await isClaimed(life))) {
    await sleep(NEXT_CLAIMS_MS, undefined, { signal });
    await recover(life);
  }
  console.error(`${title}: ${[...advised.slice(advisedBefore), ...facts].join(", ")}`);
}
