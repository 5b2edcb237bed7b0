/** The README's table of figures, computed from the tables of bench/results. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./tables.mjs";

const NOTE = "<!-- `npm run reference` computes this table from bench/results (scripts/reference/figures.mjs). -->";

/** Replaces the table below the note. `read` returns a page of results by its name. */
export function withFigures(readme, read = (name) => readFileSync(join(root, "bench/results", `${name}.md`), "utf8")) {
  const [before, after] = readme.split(`${NOTE}\n\n`);
  if (after === undefined) throw new TypeError(`The README lacks the line ${NOTE}`);
  const rows = [
    ...kvstoreRows(read("kvstore")),
    ...ifRecorded(read, "kvstore-disk", (page, name) => [waitaofRow(page), ...kvrocksRows(page, name)]),
    ...ifRecorded(read, "kvstore-disk-node26", kvrocksRows),
    ...ifRecorded(read, "kvstore-large", largeDataRows),
    ...upRows(read("up")),
    ...whitewaterRows(read("whitewater")),
    ...evmRows(read("evm")),
    ...chainRows(read("mezo"), read("mojave")),
  ];
  const lines = rows.map(([workload, ours = "", peer = ""]) => `| ${workload} | ${ours} | ${peer} |`);
  const table = ["| workload | Coracle | peer |", "|---|---:|---:|", ...lines].join("\n");
  return `${before}${NOTE}\n\n${table}\n${after.replace(/^(\|.*\n)*/, "")}`;
}

/** For the pages that not every machine can record. */
function ifRecorded(read, name, rowsOf) {
  try {
    return rowsOf(read(name), name);
  } catch (error) {
    if (error.code === "ENOENT") return [];
    throw error;
  }
}

const numbersIn = (text) => (text.match(/\d[\d,]*(\.\d+)?/g) ?? []).map((each) => Number(each.replaceAll(",", "")));

/** The cells of a column in the rows that match, in all tables of the page. Throws if there are none. */
function cells(page, row, column) {
  const found = (page.match(/(^\|.*\n)+/gm) ?? []).flatMap((table) => {
    const [head, , ...lines] = table.trim().split("\n");
    const cellsOf = (line) => line.split("|").map((cell) => cell.trim());
    const index = cellsOf(head).indexOf(column);
    return index < 0 ? [] : lines.filter((line) => row.test(line.slice(2))).map((line) => cellsOf(line)[index]);
  });
  if (found.length === 0) throw new TypeError(`"${page.split("\n")[0]}" has no row ${row} with a column "${column}".`);
  return found;
}

/** The first number of each cell, which is the median where a range follows. */
const medians = (page, row, column) => cells(page, row, column).map((cell) => numbersIn(cell)[0]);
const median = (page, row, column) => medians(page, row, column)[0];

const rounded = (value, digits = 3) => value.toLocaleString("en", { maximumSignificantDigits: digits });
const perSecond = (value) => `${rounded(value)}/s`;
const seconds = (ms) => `${rounded(ms / 1000, 2)} s`;
const megabytes = (text) => `${numbersIn(text)[0]} MB`;
const heading = (title, page, peer) => [`**[${title}](bench/results/${page}.md)**`, "", peer && `**${peer}**`];

function kvstoreRows(page) {
  const [, peer, version] = /(\w+) server v=(\d+)/.exec(page);
  const rates = (label, row = label) => [
    label,
    ...["kvstore sync", peer].map((who) => perSecond(median(page, new RegExp(`^${row}.*\\| ${who} `), "per second"))),
  ];
  const memory = (label, line) => {
    const [, theirs, ours] = new RegExp(`${line}: \\w+ (.*?); kvstore sync (.*?);`).exec(page);
    return [label, megabytes(ours), megabytes(theirs)];
  };
  return [
    heading("kvstore, three members, 50 clients", "kvstore", `${peer} ${version}`),
    rates("GET", "GET, 50 clients"),
    rates("GET, pipeline of 16"),
    rates("ZRANGE of 10 members, pipeline of 4", "ZRANGE"),
    rates("SET", "SET, 50 clients"),
    rates("SET of 16 KiB"),
    rates("Lua script with one INCR", "EVAL"),
    rates("BullMQ jobs, added and processed", "job of BullMQ"),
    memory("memory of the primary, idle", "Idle"),
    memory("memory of the primary, after the load", "After the load"),
  ];
}

const rowOf = (workload, who) => new RegExp(`^${workload}.*\\| ${who} `);

/** The lowest and the highest rate of all rounds, cold and warm, since no single ratio holds. */
function waitaofRow(page) {
  const range = (who) => {
    const rates = cells(page, rowOf("SET on three disks", who), "per second").flatMap(numbersIn);
    return `${rounded(Math.min(...rates))}–${perSecond(Math.max(...rates))}`;
  };
  const label = "SET, when Valkey also [waits for three disks](bench/results/kvstore-disk.md) (`WAITAOF`), all rounds";
  return [label, range("kvstore sync"), range("Valkey")];
}

const kvrocksOf = (page) => `Kvrocks ${/kvrocks version (\d+\.\d+)/.exec(page)[1]}`;
const besideKvrocks = (page, workload, column) =>
  ["kvstore sync", "Kvrocks"].map((who) => median(page, rowOf(workload, who), column));
const kvrocksRates = (page, workloads) =>
  workloads.map((each) => [each, ...besideKvrocks(page, each, "per second").map(perSecond)]);

function kvrocksRows(page, name) {
  return [
    heading(`kvstore, three members, on Node.js ${/Node v(\d+)/.exec(page)[1]}`, name, kvrocksOf(page)),
    ...kvrocksRates(page, [
      "GET of 3 bytes",
      "SET of 3 bytes",
      "HSET",
      "ZADD",
      "SET of 1 KiB",
      "GET of 16 KiB",
      "SET of 16 KiB",
    ]),
    ["p99 of SET", ...besideKvrocks(page, "SET of 3 bytes", "p99 ms").map((ms) => `${rounded(ms, 2)} ms`)],
  ];
}

const largeDataRows = (page, name) => [
  heading("kvstore, one member, data of four times its memory", name, kvrocksOf(page)),
  ...kvrocksRates(page, ["skewed, 5 % writes", "skewed, 50 % writes", "uniform, only writes"]),
];

function upRows(page) {
  const ms = (row) => Math.max(...medians(page, row, "measured"));
  const memory = numbersIn(cells(page, /^memory/, "measured").join(" ")).reduce((sum, mb) => sum + mb);
  return [
    heading("kvstore on the embedded cluster", "up"),
    ["`coracle up kvstore` until three pods serve, once installed", seconds(ms(/^cluster/) + ms(/^three pods/))],
    ["memory of the cluster and the three pods", `${memory} MB`],
    ["pause of writes when the primary's pod is deleted", seconds(ms(/^leader's pod deleted/))],
    ["pause of writes when the primary is killed", seconds(ms(/^leader's process killed/))],
  ];
}

function whitewaterRows(page) {
  const both = (label, figure) => [label, ...["whitewater", "etcd"].map(figure)];
  const rates = (work) => both(work, (who) => perSecond(median(page, new RegExp(`^${work}, ${who} `), "per second")));
  const checkPerf = (load) =>
    both(`writes in \`etcdctl check perf --load ${load}\``, (who) => {
      const row = new RegExp(`^${load}, ${who} `);
      return `${perSecond(median(page, row, "writes/s"))}, ${cells(page, row, "verdict")[0]}`;
    });
  return [
    heading("whitewater, three members", "whitewater", `etcd ${/etcd Version: (\d+\.\d+)/.exec(page)[1]}`),
    ...["put of 1 KiB, 1 client", "put of 1 KiB, 1000 clients", "linearizable get, 100 clients"].map(rates),
    ...["m", "l"].map(checkPerf),
    both("pause of writes when the leader is killed", (who) => seconds(median(page, new RegExp(`^${who}`), "median"))),
    both("memory of a member, idle", (who) => megabytes(new RegExp(`idle:.*? ${who} (\\d+)`).exec(page)[1])),
  ];
}

function evmRows(page) {
  const rates = (label, row) => [label, ...["coracle", "anvil"].map((who) => perSecond(median(page, row, who)))];
  return [
    heading("the Ethereum engine, per second of CPU time", "evm", "anvil"),
    rates("payments, one request each", /one request each/),
    rates("token transfers, 100 in a request", /^token/),
    rates("`eth_getBalance`", /^eth_getBalance/),
  ];
}

function chainRows(mezo, mojave) {
  // In the other column, the client limits both to the same rate.
  const flatOut = [/^two in sync/, /^anvil/].map((row) => perSecond(median(mojave, row, "flat out, transfers/s")));
  return [
    heading("mezo, five validators", "mezo"),
    ["transfers, with the default settings", perSecond(median(mezo, /^as it comes/, "transfers/s"))],
    heading("mojave, two sequencers", "mojave", "anvil"),
    ["transfers, in a burst", ...flatOut],
  ];
}
