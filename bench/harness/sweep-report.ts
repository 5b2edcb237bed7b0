/** The page of a sweep (sweep.ts), and the check that it leaves out no call. */
import { median } from "./measure.ts";
import { fixed, type Row, table } from "./report.ts";
import {
  type Cell,
  type Growth,
  MAX_RATIO,
  MAX_WARM_UP_MS,
  type Result,
  ratioOf,
  SIZES,
  type Size,
  type Suite,
  WARM_UP_CALLS,
} from "./sweep.ts";

/** What ten times the data may cost. */
const TENFOLD: Readonly<Record<Growth, number>> = { 1: 1, "log n": 1.3, n: 10, "n log n": 13, "n²": 100 };
/** More data also misses more of the processor's caches. */
const GROWTH_TOLERANCE = 2.5;

/** Throws unless each call that the server offers is covered: by a workload, or by a reason why it has none. */
export function checkCoverage(offered: Iterable<string>, covered: Iterable<string>): void {
  const known = new Set(covered);
  const missing = [...offered].filter((name) => !known.has(name));
  if (missing.length > 0) throw new RangeError(`These have no workload: ${missing.join(", ")}. Add one for each.`);
}

const figure = (value: number): string => fixed(value, value < 10 ? 1 : 0);
const labelOf = ({ suite, name }: Result): string => `${suite}: \`${name}\``;
const worstOf = ({ cells }: Result): Cell => cells.reduce((a, b) => (ratioOf(b) > ratioOf(a) ? b : a));
const cellsAt = ({ cells }: Result, size: Size): Cell[] => cells.filter((cell) => cell.size === size);

/** From the usual size to the tenfold one. NaN if one of them was not measured. */
function growthOf(result: Result, side: "ours" | "peer"): number {
  const at = (size: Size): number => median(cellsAt(result, size).map((cell) => cell[side].allThreads));
  return at("tenfold") / at("usual");
}

const worstRatioOf = (result: Result): number => ratioOf(worstOf(result));
const worstFirst = (results: readonly Result[]): Result[] =>
  results.toSorted((a, b) => worstRatioOf(b) - worstRatioOf(a));
const slowOf = (results: readonly Result[]): Result[] =>
  worstFirst(results).filter((result) => worstRatioOf(result) > MAX_RATIO);

function summaryRow(title: string, results: readonly Result[]): Row {
  const worst = worstFirst(results)[0] as Result;
  const medianOf = (cells: readonly Cell[]): string => figure(median(cells.map((cell) => ratioOf(cell))));
  const [warm, cold] = [results.flatMap(({ cells }) => cells), results.flatMap(({ cold }) => cold ?? [])];
  const counts = [results.length, slowOf(results).length];
  return [title, ...counts, medianOf(warm), medianOf(cold), `${figure(worstRatioOf(worst))}, ${labelOf(worst)}`];
}

function summaryTable(peer: string, results: readonly Result[]): string {
  const ofApplications = results.filter(({ isForTools }) => !isForTools);
  const groups = {
    all: results,
    "what applications send": ofApplications.length < results.length ? ofApplications : [],
  };
  return table(
    [`CPU time to ${peer}`, "workloads", `above ${MAX_RATIO} times`, "median", "median, cold", "worst"],
    Object.entries(groups).flatMap(([title, group]) => (group.length > 0 ? [summaryRow(title, group)] : [])),
  );
}

function slowRow(result: Result): Row {
  const cell = worstOf(result);
  const figures = [cell.ours.mainThread, cell.ours.allThreads, cell.peer.allThreads, ratioOf(cell)];
  return [labelOf(result), `${cell.size}, ${cell.state}`, ...figures.map(figure)];
}

const growthRow = (result: Result): Row => [
  labelOf(result),
  `O(${result.growth})`,
  figure(growthOf(result, "ours")),
  figure(growthOf(result, "peer")),
];

function suiteTable(
  { name, sizes }: Pick<Suite<never, never>, "name" | "sizes">,
  results: readonly Result[],
): string[] {
  const measured = SIZES.filter((size) => size in sizes);
  const text = (cell: Cell): string => `${figure(cell.ours.allThreads)} (${figure(ratioOf(cell))} ×)`;
  const rows = results
    .filter(({ suite }) => suite === name)
    .map((result) => [
      `\`${result.name}\``,
      result.cold ? text(result.cold) : "",
      ...measured.map((size) => cellsAt(result, size).map(text).join("; ")),
    ]);
  return rows.length > 0 ? [table([name, "cold", ...measured.map((size) => sizes[size] ?? size)], rows)] : [];
}

const section = (title: string, head: readonly string[], rows: readonly Row[]): string[] =>
  rows.length > 0 ? [`## ${title}`, table(head, rows)] : [];

/** The paragraphs for `benchmark`. Wrong replies also set the process's exit code. */
export function sweepReport(
  peer: string,
  suites: readonly Pick<Suite<never, never>, "name" | "sizes">[],
  all: readonly Result[],
): string[] {
  const wrong = all.flatMap((result) => (result.problem ? [[labelOf(result), result.problem]] : []));
  if (wrong.length > 0) process.exitCode = 1;
  const results = all.filter(({ problem }) => !problem);
  const growing = results.filter((result) => growthOf(result, "ours") > GROWTH_TOLERANCE * TENFOLD[result.growth]);
  return [
    summaryTable(peer, results),
    `The median is that of all sizes, idle and after writes. A workload is above ${MAX_RATIO} times if one of those is. Each is first warmed by ${fixed(WARM_UP_CALLS)} calls, or for ${MAX_WARM_UP_MS} ms of CPU time if they take longer. "Cold" is the first batch of that warm-up.`,
    ...section("Wrong replies", ["workload", "problem"], wrong),
    ...section(
      `Above ${MAX_RATIO} times`,
      ["µs for a call", "worst case", "main thread", "all threads", peer, "ratio"],
      slowOf(results).map(slowRow),
    ),
    ...section(
      "Faster growth than documented",
      ["ten times the data", "documented", "ours", peer],
      growing.map(growthRow),
    ),
    "## All workloads",
    `Microseconds of all threads for one call, and the ratio to ${peer}. "Cold" is at the smallest size. The other columns are warm, and of two figures the first is when idle, the second just after writes.`,
    ...suites.flatMap((suite) => suiteTable(suite, results)),
  ];
}
