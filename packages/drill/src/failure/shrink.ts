/**
 * Decides which smaller drills to try for a failure. Pure: the driver runs each, and says whether the anomaly stayed.
 *
 * A try takes half a minute, and may miss a race. So this begins with the smallest drills that the evidence suggests,
 * which are also the quickest, and only then removes parts from a drill that is known to fail, as in delta debugging
 * (Zeller and Hildebrandt, 2002). It never assumes that a drill fails: each result is one that was seen to.
 */
import type { Anomaly } from "../anomalies/anomaly.ts";
import type { FaultName } from "../faults/faults.ts";
import type { DrillReport } from "../report.ts";
import { suspectsOf } from "../suspects.ts";

/** The parts of a drill that can be dropped. */
export interface Setup {
  readonly faults: readonly FaultName[];
  readonly workloads: readonly string[];
  readonly clients: number;
}

/** A drill that showed the anomaly. */
export interface Failure {
  readonly setup: Setup;
  /** The workload that found it. */
  readonly workload?: string | undefined;
  /** The places in `setup.faults` of the faults that matter, the likeliest first. */
  readonly suspects: readonly number[];
}

/** What two runs must share to count as the same failure. */
export type Symptom = Pick<Anomaly, "kind" | "workload">;

type Seen = Pick<DrillReport, "anomalies" | "faults" | "workloads" | "clients">;

/** The violations of a fault's own guarantees have no anomaly. */
const findingsOf = ({ anomalies = [], faults }: Seen): readonly Anomaly[] => [
  ...anomalies,
  ...faults.flatMap(({ broken = [] }) =>
    broken.map((sentence) => ({ kind: "broken-promise", sentence, operations: [], count: 1 })),
  ),
];

/** The most telling anomaly; undefined for a drill that found none. */
export const mainAnomalyOf = (report: Seen): Anomaly | undefined => findingsOf(report)[0];

export const findSymptom = (report: Seen, { kind, workload }: Symptom): Anomaly | undefined =>
  findingsOf(report).find((each) => each.kind === kind && each.workload === workload);

export const setupOf = ({ faults, workloads = [], clients }: Seen): Setup => ({
  faults: faults.map(({ fault }) => fault),
  workloads: workloads.filter(({ isChosen }) => isChosen).map(({ name }) => name),
  clients,
});

/** Undefined unless the report has the symptom. */
export function failureOf(report: Seen, symptom: Symptom): Failure | undefined {
  const anomaly = findSymptom(report, symptom);
  if (!anomaly) return undefined;
  const suspects = suspectsOf(anomaly, report.faults).map((fault) => report.faults.indexOf(fault));
  return { setup: setupOf(report), workload: anomaly.workload, suspects };
}

/** Fewer faults count most, then fewer workloads, then fewer clients. */
export const isSmaller = (a: Setup, b: Setup): boolean =>
  (a.faults.length - b.faults.length || a.workloads.length - b.workloads.length || a.clients - b.clients) < 0;

/** One miss says little about a race. */
const TRIES = 2;

/** Yields each drill to run, and is resumed with its failure, or with undefined if the anomaly was not there. */
export type Shrinking = Generator<Setup, Failure | undefined, Failure | undefined>;

/** Returns the smallest failure, or undefined if no run has failed, not even that of the whole drill. */
export function* shrink(original: Failure): Shrinking {
  const misses = new Map<string, number>();
  const missesOf = (setup: Setup): number =>
    misses.get(JSON.stringify([setup.faults, setup.workloads, setup.clients])) ?? 0;
  let best: Failure | undefined;
  for (;;) {
    const known = best ?? original;
    const smaller = candidatesOf(known).filter((setup) => isSmaller(setup, known.setup));
    const open = (best ? smaller : withWhole(smaller, original)).filter((setup) => missesOf(setup) < TRIES);
    // Each gets its first try before any gets a second.
    const next = open.find((setup) => missesOf(setup) === 0) ?? open[0];
    if (!next) return best;
    const failure = yield next;
    if (failure && (!best || isSmaller(failure.setup, best.setup))) best = failure;
    else misses.set(JSON.stringify([next.faults, next.workloads, next.clients]), missesOf(next) + 1);
  }
}

/** So many guesses are tried before it is known that the failure repeats at all. */
const GUESSES = 4;

function withWhole(smaller: readonly Setup[], { setup }: Failure): Setup[] {
  const distinct = [...new Map(smaller.map((each) => [JSON.stringify(each), each])).values()];
  return [...distinct.slice(0, GUESSES), setup];
}

/** The boldest first. */
function candidatesOf({ setup, workload, suspects }: Failure): Setup[] {
  const { faults, clients } = setup;
  const own = setup.workloads.filter((name) => name === workload);
  const keeping = (places: readonly number[]): FaultName[] => faults.filter((_, n) => places.includes(n));
  const [first = -1] = suspects;
  const guesses = [
    keeping([first]),
    ...suspects.slice(1, 2).map((other) => keeping([other])),
    // A fault may only bring to light what the one before it has done.
    keeping(suspects.length > 1 ? suspects.slice(0, 2) : [first - 1, first]),
    faults.slice(0, Math.max(-1, ...suspects) + 1),
  ];
  const withFaults = (some: readonly FaultName[]): Setup => ({ faults: some, workloads: own, clients });
  return [
    ...guesses.map(withFaults),
    withFaults(faults),
    withFaults([]),
    ...reductionsOf(faults).map((some) => ({ ...setup, faults: some })),
    ...[1, Math.ceil(clients / 4), Math.ceil(clients / 2)].map((count) => ({ ...setup, clients: count })),
    ...reductionsOf(setup.workloads.filter((name) => name !== workload)).map((others) => ({
      ...setup,
      workloads: setup.workloads.filter((name) => name === workload || others.includes(name)),
    })),
  ];
}

/** The list without each of its halves, then without each quarter, and so on down to single items. */
function reductionsOf<T>(list: readonly T[]): T[][] {
  const reductions: T[][] = [];
  for (let size = Math.ceil(list.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2))
    for (let at = 0; at < list.length; at += size) reductions.push(list.toSpliced(at, size));
  return reductions;
}
