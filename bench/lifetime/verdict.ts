/**
 * Judges how one resource of one member develops. Pure.
 *
 * Memory, logs and archives rise and fall by design, so a peak proves nothing. What counts is the floor: the lowest value
 * in each of four windows. A leak lifts it in every window, a warm-up less and less, and a single event only once.
 */

export interface Law {
  /** What the resource may grow with. The amount of live data is constant, so only `history` may grow at all. */
  readonly follows: "nothing" | "live data" | "history";
  /** A rise of up to this much means nothing. */
  readonly noise: number;
  /** It fills up to this by design, as a log does before it is trimmed. */
  readonly allowance?: number;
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

export interface Verdict {
  readonly finding: (typeof FAULTS)[number] | "flat" | "grows with the history" | "too short for a trend";
  readonly peak: number;
  /** Only if it grows. */
  readonly perDay?: number;
  /** The day of service on which it reaches its limit at that rate. */
  readonly fullOnDay?: number;
}

const WINDOWS = 4;
const MIN_POINTS = 6;
/** A straight line rises by a third from each window to the next. */
const MIN_STEP_SHARE = 1 / 6;
/** With quadratic growth, the second half of a run is three times as steep as the first. */
const MAX_ACCELERATION = 2;

export const isFault = ({ finding }: Verdict): boolean => FAULTS.some((fault) => fault === finding);

/** `points` are in the order of time, and `limit` is that of the manifests. */
export function judge(points: readonly Point[], law: Law, limit = Infinity): Verdict {
  const peak = points.reduce((highest, { value }) => Math.max(highest, value), 0);
  const warm = byProcess(points).flatMap((own) => afterWarmUp(own, law));
  const trend = trendOf(warm, law);
  const finding =
    peak > limit ? "above its limit" : peak > (law.max ?? Infinity) ? "more than the live data needs" : trend;
  const perDay = trend === "flat" || trend === "too short for a trend" ? 0 : rateOf(lastPart(warm, 1 / 2));
  const last = points.at(-1);
  if (!last || perDay <= 0) return { finding, peak };
  return { finding, peak, perDay, ...(limit < Infinity && { fullOnDay: last.days + (limit - last.value) / perDay }) };
}

function trendOf(points: readonly Point[], { follows, noise, allowance = 0 }: Law): Verdict["finding"] {
  if (points.length < MIN_POINTS) return "too short for a trend";
  if (follows === "history") return accelerates(points, noise) ? "rises ever faster" : "grows with the history";
  const counted = points.map((point) => ({ ...point, value: Math.max(point.value, allowance) }));
  const rise = Math.max(steadyRise(lastPart(counted, 3 / 4)), lateRise(counted), riseBetweenRestarts(counted));
  return rise > noise ? "keeps rising" : "flat";
}

/** A process that has not lived for twice its warm-up says nothing. */
function afterWarmUp(points: readonly Point[], { warmUpSeconds = 0 }: Law): readonly Point[] {
  const [from = 0, to = 0] = [points[0]?.seconds, points.at(-1)?.seconds];
  return to - from < 2 * warmUpSeconds ? [] : points.filter(({ seconds }) => seconds >= from + warmUpSeconds);
}

function floorsOf(points: readonly Point[]): number[] {
  const edge = (window: number): number => Math.round((window * points.length) / WINDOWS);
  return Array.from({ length: WINDOWS }, (_, window) =>
    points.slice(edge(window), edge(window + 1)).reduce((lowest, { value }) => Math.min(lowest, value), Infinity),
  );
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
  const lastFloor = floorsOf(late).at(-1) ?? 0;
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
  const weighted = sum(points.map(({ days, value }) => (days - middle) * value));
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
