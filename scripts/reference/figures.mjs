/**
 * The README's figures, computed from the pages of bench/results. Readers compare the rows of one table with each other,
 * so all rows must come from one commit and one machine.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./tables.mjs";

const START = "<!-- `npm run reference` computes what follows from bench/results (scripts/reference/figures.mjs). -->";
const END = "<!-- End of the computed part. -->";

/**
 * Each row has its title, the page that it comes from, and a function that makes a cell for each system. `from` gives
 * the first cell of the page with such a row and column.
 */
const TABLES = [
  {
    systems: ["kvstore", "Valkey", "Kvrocks"],
    rows: [
      ["GET, a second", "kvstore-disk", (from) => rates(from, "GET of 3 bytes")],
      ["SET, a second", "kvstore-disk", (from) => rates(from, "SET of 3 bytes")],
      ["GET; SET through a Service of the embedded cluster", "up", (from) => throughService(from)],
      [
        "SET if Valkey waits for three disks too, from a slower client",
        "kvstore-disk",
        (from) => rates(from, "SET on three disks, warm", 2),
      ],
      ["SET of 16 KiB, a second", "kvstore-disk", (from) => rates(from, "SET of 16 KiB")],
      [
        "writes a second with a tenth of a core, just after the start",
        "busy-node",
        (from) => busy(from, "kvstore", "Valkey"),
      ],
      ["restore of a million keys, in CPU time", "recovery", restore],
      ["pause of writes if the leader is killed; if its pod is deleted", "up", pauses],
      ["memory of a member: idle; after the loads", "kvstore-disk", (from) => memory(from, KVSTORE, "after the loads")],
    ],
  },
  {
    systems: ["whitewater", "etcd"],
    rows: [
      ["put of 1 KiB, a second: one client", "whitewater", (from) => puts(from, "1 client")],
      ["100 clients", "whitewater", (from) => puts(from, "100 clients")],
      ["writes a second with a tenth of a core", "busy-node", (from) => busy(from, ...WHITEWATER)],
      [
        "pause of writes if the leader is killed",
        "whitewater",
        (from) => WHITEWATER.map((who) => `${figures(from(`${who} \\|`, "median"))} ms`),
      ],
      [
        "memory of a member: idle; after the puts; after all loads",
        "whitewater",
        (from) => memory(from, WHITEWATER, "after the puts", "at the end"),
      ],
    ],
  },
];
const SWEEP = "kvstore-commands";
/** The page that is measured on another Node.js too. */
const BY_NODE = "kvstore-disk";
const OTHER_NODE = 20;

/** The systems as the pages name them. */
const KVSTORE = ["kvstore sync", "Valkey", "Kvrocks"];
const WHITEWATER = ["whitewater", "etcd"];

/** The benchmarks that the figures come from. */
const PAGES = [...new Set([...TABLES.flatMap(({ rows }) => rows.map(([, name]) => name)), SWEEP])];

/** Replaces the computed part. `read` returns a page of results by its name. */
export function withFigures(readme, read = (name) => readFileSync(join(root, "bench/results", `${name}.md`), "utf8")) {
  const [start, end] = [readme.indexOf(START), readme.indexOf(END)];
  if (start < 0 || end < start) throw new TypeError(`The README needs the line ${START}, and below it ${END}`);
  const { commit, machine, node } = commonOrigin(PAGES, read);
  const peers = [
    `Valkey ${/Valkey server v=(\d+\.\d+)/.exec(read("kvstore-disk"))[1]}`,
    `Kvrocks ${/kvrocks version (\d+\.\d+)/.exec(read("kvstore-disk"))[1]}`,
    `etcd ${/etcd Version: (\d+\.\d+)/.exec(read("whitewater"))[1]}`,
  ];
  const paragraphs = [
    START,
    `Measured at commit ${commit} on Node.js ${node}, beside ${peers.join(", ")}.\nAll members and their clients shared one machine: ${machine}.`,
    ...TABLES.map((each) => tableOf(each, read)),
    sweepParagraph(reader(read(SWEEP))),
    nodeParagraph(read),
  ];
  return `${readme.slice(0, start)}${paragraphs.join("\n\n")}\n\n${readme.slice(end)}`;
}

const linkTo = (name, text) => `[${text}](bench/results/${name}.md)`;

function tableOf({ systems, rows }, read) {
  const lines = rows.map(([title, name, cellsOf]) => {
    const cells = cellsOf(reader(read(name)));
    return [linkTo(name, title), ...systems.map((_, column) => cells[column] ?? "")];
  });
  const head = [
    ["", ...systems],
    ["---", ...systems.map(() => "---:")],
  ];
  return [...head, ...lines].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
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

function sweepParagraph(from) {
  const [row, all] = ["what applications send", "all "];
  const [worstRatio, worstCall] = /^([\d.]+), .*?(`.*`)/.exec(from(row, "worst")).slice(1);
  return [
    `In ${linkTo(SWEEP, "a sweep of all commands")} (one server each, pipelined), the median of those that applications send takes ${from(row, "median")} times Valkey's CPU time, and`,
    `${from(row, "median, cold")} times at its first calls. **${from(row, "above 10 times")} of these ${from(row, "workloads")} workloads take more than 10 times as much** at some size, and the worst, ${worstCall}, ${worstRatio} times.`,
    `With the commands of tools, such as KEYS, COPY and INFO, it is ${from(all, "above 10 times")} of ${from(all, "workloads")}.`,
  ].join("\n");
}

/** As ratios, since the machine's speed differs between the two runs. */
function nodeParagraph(read) {
  const ratiosIn = (from) =>
    ["GET", "SET"].map((command) => {
      const [ours, peer] = KVSTORE.slice(0, 2).map((who) => from(`${command} of 3 bytes \\| ${who}`, "CPU µs"));
      return (ours.replace(",", "") / peer).toFixed(1);
    });
  const name = `${BY_NODE}-node${OTHER_NODE}`;
  const [other, ours] = [name, BY_NODE].map((page) => ratiosIn(reader(read(page))).join(" and "));
  return `${linkTo(name, `On Node.js ${OTHER_NODE}`)}, a GET and a SET take ${other} times Valkey's CPU time, instead of ${ours}.`;
}

/** Returns a function that finds the first cell with a column's name, in a row that begins with a pattern. */
function reader(page) {
  const cellsOf = (line) => line.split("|").map((cell) => cell.trim());
  return (row, column) => {
    for (const table of page.match(/(^\|.*\n)+/gm) ?? []) {
      const [head, , ...lines] = table.trim().split("\n");
      const line = lines.find((each) => new RegExp(`^\\| ${row}`).test(each));
      const cell = line && cellsOf(line)[cellsOf(head).indexOf(column)];
      if (cell) return cell;
    }
    throw new TypeError(`"${titleOf(page)}" has no row ${row} with a column "${column}".`);
  };
}

/** Rounds each number of a text, such as a median and its range, to two digits: more would be noise. */
const figures = (text) =>
  text.replace(/\d[\d,.]*/g, (number) =>
    Number(number.replaceAll(",", "")).toLocaleString("en", { maximumSignificantDigits: 2 }),
  );
const medianOf = (cell) => figures(cell.split(" ")[0]);

const rates = (from, workload, systems = KVSTORE.length) =>
  KVSTORE.slice(0, systems).map((who) => figures(from(`${workload}.*\\| ${who} `, "per second")));
const puts = (from, clients) =>
  WHITEWATER.map((who) => figures(from(`put of 1 KiB, ${clients}, ${who}`, "per second")));
const busy = (from, ...systems) => systems.map((who) => figures(from(`${who}, patient`, "writes a second")));
const memory = (from, systems, ...loads) =>
  systems.map((who) => `${["idle", ...loads].map((row) => medianOf(from(row, who))).join("; ")} MiB`);
const throughService = (from) => [
  ["GET", "SET"].map((command) => medianOf(from(`${command}, 50 clients \\|`, "through the Service"))).join("; "),
];

function restore(from) {
  const [cpu, duration, ...peers] = ["less idle", "kvstore's seconds", "Valkey", "Kvrocks"].map((column) =>
    figures(from("restore", column)),
  );
  return [`${cpu} s (${duration} s by the clock)`, ...peers.map((seconds) => `${seconds} s`)];
}

function pauses(from) {
  const medians = ["leader's process killed", "leader's pod deleted:"].map((row) => medianOf(from(row, "measured")));
  return [`${medians.join("; ")} ms`];
}
