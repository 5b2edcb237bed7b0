/**
 * Judges how one resource of one member develops. Pure.
 *
 * Memory, logs and archives rise and fall by design, so a peak proves nothing. What counts is the floor: the lowest value
 * in each of four windows. A leak lifts it in every window, a warm-up less and less, and a single event only once. Only
 * the first is a fault, but none of them is flat. A leak of an operation lifts it whenever that runs, at uneven intervals,
 * so a second lasting step is a fault too.
 */

export interface Law {
  /** What the resource may grow with. The amount of live data is constant, so only `history` may grow at all. */
  readonly follows: "nothing" | "live data" | "history";
  /** A rise of up to this much means nothing. */
  readonly noise: number;
  /** It fills up to this by design, as a log does before it is trimmed. */
  readonly allowance?: number;
  /** Whether the allowance comes on top of the first window's floor, as caches do on top of a process. */
  readonly isAllowanceOnTop?: boolean;
  /** The most that the live data can explain. */
  readonly max?: number;
  /** For how long after the start of a process it rises anyway. */
  readonly warmUpSeconds?: number;
}

export interface Point {
  readonly seconds: number;
  /** The age that the system has reached, in days of service. */
  readonly days: number;
  /** Differs for each start of the member's process. */
  readonly process: string;
  readonly value: number;
}

const FAULTS = ["above its limit", "more than the live data needs", "keeps rising", "rises ever faster"] as const;
/** The floor has risen by more than the noise, but that proves no leak. */
const RISES = ["levels off", "rises in steps", "rises within its allowance"] as const;
const LASTING_GROWTH = ["keeps rising", "rises ever faster", "grows with the history"] as const;

type Finding = (typeof FAULTS | typeof RISES | typeof LASTING_GROWTH)[number] | "flat" | "too short for a trend";

/** The floors of the first window and of the last. */
interface Rise {
  readonly from: number;
  readonly to: number;
}

export interface Verdict {
  readonly finding: Finding;
  readonly peak: number;
  /** Only if it has risen, although it does not follow the history. */
  readonly floor?: Rise;
  /** Only if it grows without an end in sight. */
  readonly perDay?: number;
  /** The day of service on which it reaches its limit at that rate. */
  readonly fullOnDay?: number;
}

const WINDOWS = 4;
const MIN_POINTS = 6;
/** Steps are looked for in shorter windows. Each needs a few points to have a floor. */
const STEP_WINDOWS = 12;
const MIN_STEP_POINTS = 3 * STEP_WINDOWS;
/** A straight line rises by a third from each window to the next. */
const MIN_STEP_SHARE = 1 / 6;
/** With quadratic growth, the second half of a run is three times as steep as the first. */
const MAX_ACCELERATION = 2;

const isAmong = (findings: readonly Finding[], finding: Finding): boolean => findings.includes(finding);

export const isFault = ({ finding }: Verdict): boolean => isAmong(FAULTS, finding);

/** `points` are in the order of time, and `limit` is that of the manifests. */
export function judge(points: readonly Point[], law: Law, limit = Infinity): Verdict {
  const peak = points.reduce((highest, { value }) => Math.max(highest, value), 0);
  const warm = byProcess(points).flatMap((own) => afterWarmUp(own, law));
  const trend = trendOf(warm, law);
  const finding =
    peak > limit ? "above its limit" : peak > (law.max ?? Infinity) ? "more than the live data needs" : trend;
  const verdict = { finding, peak, ...(isAmong([...RISES, "keeps rising"], trend) && { floor: largestRise(warm) }) };
  const perDay = isAmong(LASTING_GROWTH, trend) ? rateOf(lastPart(warm, 1 / 2)) : 0;
  const last = points.at(-1);
  if (!last || perDay <= 0) return verdict;
  return { ...verdict, perDay, ...(limit < Infinity && { fullOnDay: last.days + (limit - last.value) / perDay }) };
}

function trendOf(points: readonly Point[], { follows, noise, allowance = 0, isAllowanceOnTop }: Law): Finding {
  if (points.length < MIN_POINTS) return "too short for a trend";
  if (points.every(({ value }) => value === points[0]?.value)) return "flat";
  if (follows === "history") return accelerates(points, noise) ? "rises ever faster" : "grows with the history";
  const [first, , third, last] = floorsOf(points);
  const allowed = allowance + (isAllowanceOnTop ? first : 0);
  const counted = points.map((point) => ({ ...point, value: Math.max(point.value, allowed) }));
  if (keepsRising(counted, noise)) return "keeps rising";
  if (keepsRising(points, noise)) return "rises within its allowance";
  if (!endsHigher(points, noise)) return "flat";
  return last - third < (last - first) * MIN_STEP_SHARE ? "levels off" : "rises in steps";
}

const keepsRising = (points: readonly Point[], noise: number): boolean =>
  lastingRise(points) > noise || lastingSteps(points, noise) > 1;

const lastingRise = (points: readonly Point[]): number =>
  Math.max(steadyRise(lastPart(points, 3 / 4)), lateRise(points), riseBetweenRestarts(points));

/** The last tooth of a slow sawtooth also lifts the last floor, but neither the one before, nor above earlier teeth. */
function endsHigher(points: readonly Point[], noise: number): boolean {
  const [first, , third, last] = floorsOf(points);
  const firstHalf = points.slice(0, points.length / 2);
  return Math.min(third, last) - first > noise || firstHalf.every(({ value }) => last - value > noise);
}

/** In the whole series, or in one process if restarts hide it. */
function largestRise(points: readonly Point[]): Rise {
  const parts = [points, ...byProcess(points).filter((own) => own.length >= WINDOWS)];
  const rises = parts.map(floorsOf).map(([from, , , to]) => ({ from, to }));
  return rises.reduce((largest, rise) => (rise.to - rise.from > largest.to - largest.from ? rise : largest));
}

/** A process that has not lived for twice its warm-up says nothing. */
function afterWarmUp(points: readonly Point[], { warmUpSeconds = 0 }: Law): readonly Point[] {
  const [from = 0, to = 0] = [points[0]?.seconds, points.at(-1)?.seconds];
  return to - from < 2 * warmUpSeconds ? [] : points.filter(({ seconds }) => seconds >= from + warmUpSeconds);
}

function floorsIn(points: readonly Point[], windows: number): number[] {
  const edge = (window: number): number => Math.round((window * points.length) / windows);
  return Array.from({ length: windows }, (_, window) =>
    points.slice(edge(window), edge(window + 1)).reduce((lowest, { value }) => Math.min(lowest, value), Infinity),
  );
}

const floorsOf = (points: readonly Point[]) => floorsIn(points, WINDOWS) as [number, number, number, number];

/** How often after the first quarter the floor gains more than the noise, and keeps it. A sawtooth does at most once. */
function lastingSteps(points: readonly Point[], noise: number): number {
  if (points.length < MIN_STEP_POINTS) return 0;
  const floors = floorsIn(points, STEP_WINDOWS);
  let [steps, lastStep] = [0, STEP_WINDOWS / WINDOWS];
  for (let window = lastStep + 1; window < STEP_WINDOWS; window++) {
    const gain = Math.min(...floors.slice(window)) - Math.max(...floors.slice(0, lastStep + 1));
    if (gain > noise) [steps, lastStep] = [steps + 1, window];
  }
  return steps;
}

/** How far the floor rises, if it does so in each window. Otherwise 0. */
function steadyRise(points: readonly Point[]): number {
  if (points.length < WINDOWS) return 0;
  const floors = floorsOf(points);
  const steps = floors.slice(1).map((floor, at) => floor - (floors[at] as number));
  const rise = sum(steps);
  return steps.every((step) => step >= rise * MIN_STEP_SHARE) ? rise : 0;
}

/** A leak that begins late. Unlike the last tooth of a slow sawtooth, it ends above all that came before. */
function lateRise(points: readonly Point[]): number {
  const late = lastPart(points, 1 / 3);
  const lastFloor = floorsOf(late)[3];
  return points.slice(0, -late.length).every(({ value }) => value < lastFloor) ? steadyRise(late) : 0;
}

/** Restarts hide a leak from the whole series. Adds up what each process gains, if those that gain live most of the time. */
function riseBetweenRestarts(points: readonly Point[]): number {
  const lives = byProcess(points).map((own) => ({ length: own.length, rise: steadyRise(lastPart(own, 3 / 4)) }));
  const rising = lives.filter(({ rise }) => rise > 0);
  return sum(rising.map(({ length }) => length)) > points.length / 2 ? sum(rising.map(({ rise }) => rise)) : 0;
}

function accelerates(points: readonly Point[], noise: number): boolean {
  const late = lastPart(points, 1 / 2);
  const earlyRate = rateOf(points.slice(0, -late.length));
  return earlyRate > 0 && (rateOf(late) - MAX_ACCELERATION * earlyRate) * spanOf(late) > noise;
}

/** The slope by least squares, within each process: a restore or a new disk between two of them is no growth. */
function rateOf(points: readonly Point[]): number {
  const lives = byProcess(points).filter((own) => spanOf(own) > 0);
  const gain = sum(lives.map((own) => slopeOf(own) * spanOf(own)));
  return lives.length > 0 ? gain / sum(lives.map(spanOf)) : spanOf(points) > 0 ? slopeOf(points) : 0;
}

function slopeOf(points: readonly Point[]): number {
  const middle = sum(points.map(({ days }) => days)) / points.length;
  // From the first value, or rounding would give a constant series a slope.
  const weighted = sum(points.map(({ days, value }) => (days - middle) * (value - (points[0] as Point).value)));
  return weighted / sum(points.map(({ days }) => (days - middle) ** 2));
}

export function groupBy<T>(items: readonly T[], keyOf: (item: T) => string): T[][] {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item)) ?? [];
    group.push(item);
    groups.set(keyOf(item), group);
  }
  return [...groups.values()];
}

const byProcess = (points: readonly Point[]): Point[][] => groupBy(points, ({ process }) => process);
const lastPart = (points: readonly Point[], share: number): Point[] => points.slice(-Math.ceil(points.length * share));
const spanOf = (points: readonly Point[]): number => (points.at(-1)?.days ?? 0) - (points[0]?.days ?? 0);
const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
