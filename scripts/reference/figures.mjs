/**
 * The README's figures, computed from the pages of bench/results. Readers compare the rows of one table with each other,
 * so all rows must come from one commit and one machine.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./tables.mjs";

const START = "<!-- `npm run reference` computes what follows from bench/results (scripts/reference/figures.mjs). -->";
const END = "<!-- End of the computed part. -->";

/** A page of results names only its commit. This tells readers which release that is close to. */
const NEXT_RELEASE = { bdc8f4c2e: "0.2.0" };

/** The pages that the table is made of, each with its rows: workload, Coracle's figure, the peer's figure, the peer. */
const TABLE = {
  "kvstore-disk": (page) =>
    ["GET of 3 bytes", "SET of 3 bytes", "HSET", "ZADD", "GET of 16 KiB", "SET of 16 KiB"].map((workload) => [
      `kvstore: ${workload}`,
      ...rates(page, workload, "Valkey"),
      `Valkey ${/Valkey server v=(\d+\.\d+)/.exec(page)[1]}`,
    ]),
  "kvstore-large": (page) => [
    [
      "kvstore, one member: data of four times its memory, 5 % writes",
      ...rates(page, "skewed, 5 % writes", "Kvrocks"),
      `Kvrocks ${/kvrocks version (\d+\.\d+)/.exec(page)[1]}`,
    ],
  ],
  "whitewater-perf": (page) => [
    [
      "whitewater: CPU time of a write in `etcdctl check perf --load s`",
      ...["whitewater", "etcd"].map((who) => milliseconds(median(page, new RegExp(`^s, ${who} `), "CPU µs per write"))),
      "etcd",
    ],
  ],
  "whitewater-calls": (page) => {
    const { workloads, medianRatio, worst } = summaryOfSweep(page);
    return [
      [`whitewater: CPU time of a call, median of ${workloads} workloads`, `${medianRatio} ×`, "1 ×", "etcd"],
      [`whitewater: CPU time of the worst of them, ${worst.call}`, `${worst.ratio} ×`, "1 ×", "etcd"],
    ];
  },
};

/** Replaces the computed part. `read` returns a page of results by its name. */
export function withFigures(readme, read = (name) => readFileSync(join(root, "bench/results", `${name}.md`), "utf8")) {
  const [start, end] = [readme.indexOf(START), readme.indexOf(END)];
  if (start < 0 || end < start) throw new TypeError(`The README needs the line ${START}, and below it ${END}`);
  const { commit, machine, node } = commonOrigin(Object.keys(TABLE), read);
  const release = NEXT_RELEASE[commit] ? `, shortly before release ${NEXT_RELEASE[commit]}` : "";
  const rows = Object.entries(TABLE).flatMap(([name, rowsOf]) =>
    rowsOf(read(name)).map(
      ([workload, ...rest]) => `| [${workload}](bench/results/${name}.md) | ${rest.join(" | ")} |`,
    ),
  );
  const paragraphs = [
    START,
    `Measured at commit ${commit}${release}, with Node.js ${node}.\nServers and clients shared one machine: ${machine}.`,
    ["| workload | Coracle | peer | which peer |", "|---|---:|---:|---|", ...rows].join("\n"),
    sweepParagraph(read("kvstore-commands")),
  ];
  return `${readme.slice(0, start)}${paragraphs.join("\n\n")}\n\n${readme.slice(end)}`;
}

const titleOf = (page) => page.split("\n")[0];

/** What the head of a page says about its run. */
function originOf(page) {
  const [, commit, machine, node] = /^- Date: .*, commit (\w+)\n- Machine: (.*), Node v([\d.]+)/m.exec(page) ?? [];
  if (!commit) throw new TypeError(`"${titleOf(page)}" does not name its commit and its machine.`);
  return { commit, machine, node };
}

function commonOrigin(names, read) {
  const origins = names.map((name) => originOf(read(name)));
  const texts = origins.map(({ commit, machine, node }) => `commit ${commit}, ${machine}, Node.js ${node}`);
  if (new Set(texts).size === 1) return origins[0];
  throw new RangeError(
    [
      "The README's figures would mix commits or machines:",
      ...names.map((name, index) => `  ${name}: ${texts[index]}`),
      `Record them together: npm run bench -- all ${names.join(" ")}`,
    ].join("\n"),
  );
}

function sweepParagraph(page) {
  const { workloads, medianRatio, slow, limit, worst } = summaryOfSweep(page);
  return [
    `Many of kvstore's other commands are much further behind. In [a sweep of all commands](bench/results/kvstore-commands.md) (commit ${originOf(page).commit}),`,
    `the median takes ${medianRatio} times Valkey's CPU time. **${slow} of ${workloads} workloads take more than ${limit} times as much** in at least one measurement, and the worst,`,
    `${worst.call}, ${worst.ratio} times.`,
  ].join("\n");
}

/** A sweep's page begins with a summary, and then lists the slow workloads, worst first. */
function summaryOfSweep(page) {
  const summary = /^(\d+) workloads, .* median takes ([\d.]+) times .* of (\d+) workloads take more than (\d+) times/m;
  const [, workloads, medianRatio, slow, limit] = summary.exec(page) ?? [];
  if (!workloads) throw new TypeError(`"${titleOf(page)}" lacks the summary of a sweep.`);
  const [label] = cells(page, /^/, "µs for a call");
  const worst = { call: /`.*`/.exec(label)[0], ratio: median(page, /^/, "ratio") };
  return { workloads, medianRatio, slow, limit, worst };
}

/** The cells of a column in the rows that match, in all tables of the page. Throws if there are none. */
function cells(page, row, column) {
  const found = (page.match(/(^\|.*\n)+/gm) ?? []).flatMap((table) => {
    const [head, , ...lines] = table.trim().split("\n");
    const cellsOf = (line) => line.split("|").map((cell) => cell.trim());
    const index = cellsOf(head).indexOf(column);
    return index < 0 ? [] : lines.filter((line) => row.test(line.slice(2))).map((line) => cellsOf(line)[index]);
  });
  if (found.length === 0) throw new TypeError(`"${titleOf(page)}" has no row ${row} with a column "${column}".`);
  return found;
}

/** The first number of the first such cell, which is the median where a range follows. */
const median = (page, row, column) => Number.parseFloat(cells(page, row, column)[0].replaceAll(",", ""));

const rounded = (value, digits) => value.toLocaleString("en", { maximumSignificantDigits: digits });
const milliseconds = (microseconds) => `${rounded(microseconds / 1000, 2)} ms`;
const rates = (page, workload, peer) =>
  ["kvstore sync", peer].map(
    (who) => `${rounded(median(page, new RegExp(`^${workload}.*\\| ${who} `), "per second"), 3)}/s`,
  );
