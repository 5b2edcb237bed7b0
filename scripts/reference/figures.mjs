/**
 * The README's table of figures, computed from the tables of bench/results. Only the rate that Bitcoin can take is
 * written by hand: it is that of the guide that its row links to.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./tables.mjs";

const NOTE = "<!-- `npm run reference` computes this table from bench/results (scripts/reference/figures.mjs). -->";

/** Replaces the table below the note. `read` returns a page of results by its name. */
export function withFigures(readme, read = (name) => readFileSync(join(root, "bench/results", `${name}.md`), "utf8")) {
  const [before, after] = readme.split(`${NOTE}\n\n`);
  if (after === undefined) throw new TypeError(`The README lacks the line ${NOTE}`);
  const rows = [
    upRow(read("up")),
    failoverRow(read("up")),
    kvstoreRow(read("kvstore")),
    whitewaterRow(read("whitewater")),
    evmRow(read("evm")),
    chainsRow(read("mezo"), read("mojave")),
  ];
  const table = ["| | |", "|---|---|", ...rows.map((cells) => `| ${cells.join(" | ")} |`)].join("\n");
  return `${before}${NOTE}\n\n${table}\n${after.replace(/^(\|.*\n)*/, "")}`;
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

const range = (values, digits) =>
  [...new Set([Math.min(...values), Math.max(...values)].map((value) => value.toFixed(digits)))].join(" to ");

function upRow(page) {
  const seconds = (row) => (median(page, row, "measured") / 1000).toFixed(1);
  const memory = numbersIn(cells(page, /^memory/, "measured").join(" ")).reduce((sum, mb) => sum + mb);
  return [
    "[`coracle up kvstore`](bench/results/up.md), once installed",
    `the cluster answers after ${seconds(/^cluster/)} s, three replicas serve ${seconds(/^three pods/)} s later; ${Math.round(memory / 10) * 10} MB in all`,
  ];
}

function failoverRow(page) {
  const seconds = (row) => (Math.max(...medians(page, row, "measured")) / 1000).toFixed(1);
  return [
    "[kvstore's primary fails](bench/results/up.md)",
    `writes pause for ${seconds(/^leader's pod deleted/)} s if its pod is deleted, and for ${seconds(/^leader's process killed/)} s if it is killed; [longer](docs/guides/kvstore-guarantees.md#failover) if it hangs or the machine is busy`,
  ];
}

function kvstoreRow(page) {
  const [, peer, version] = /(\w+) server v=(\d+)/.exec(page);
  const ratios = (workloads) => range(medians(page, new RegExp(`^(${workloads}).*\\| kvstore sync`), `to ${peer}`), 2);
  const [, theirs, ours] = /After the load: \w+ (.*?); kvstore sync (.*?);/.exec(page).map(numbersIn);
  const memory = ours.map((mb, member) => mb / theirs[member]);
  const samePromise = page.includes("WAITAOF") ? `, and ${ratios("SET on three")} if it waits for three too` : "";
  return [
    `[kvstore](bench/results/kvstore.md) beside ${peer} ${version} with \`appendfsync always\``,
    `reads ${ratios("GET|HGET|ZRANGE")}; writes ${ratios("SET,|SET of|HSET|SADD|ZADD|RPUSH|LPOP|XADD")}, each on three disks where ${peer} waits for one${samePromise}; scripts ${ratios("EVAL")}; ${range(memory, 1)} times the memory`,
  ];
}

function whitewaterRow(page) {
  const rate = (work, system) => median(page, new RegExp(`^${work}.*, ${system} `), "per second");
  const ratios = (...works) =>
    range(
      works.map((work) => rate(work, "whitewater") / rate(work, "etcd")),
      1,
    );
  const failover = (system, digits) => (median(page, system, "median") / 1000).toFixed(digits);
  return [
    "[whitewater](bench/results/whitewater.md) beside etcd 3.4",
    `puts ${ratios("put of 1 KiB, 1 client")} (one client) to ${ratios("put of 1 KiB, 1000 clients")} (a thousand); gets ${ratios("linearizable get", "serializable get")}; a killed leader is replaced in ${failover(/^whitewater/, 2)} s, etcd's in ${failover(/^etcd/, 1)} s`,
  ];
}

function evmRow(page) {
  const ratios = (row) => range(medians(page, row, "ratio"), 1);
  return [
    "[the Ethereum engine](bench/results/evm.md) beside anvil, per second of CPU time",
    `payments ${ratios(/one request each/)} (one request each) to ${ratios(/^payments/)} (in batches); token transfers ${ratios(/^token/)}; small reads ${ratios(/^eth_(call|getBalance)/)}`,
  ];
}

function chainsRow(mezo, mojave) {
  // In the other column, the client limits both to the same rate.
  const [rollup, anvil] = [/^two in sync/, /^anvil/].map((row) => median(mojave, row, "flat out, transfers/s"));
  return [
    "[mezo](bench/results/mezo.md), five validators; [mojave](bench/results/mojave.md), two sequencers",
    `${median(mezo, /^as it comes/, "transfers/s")} transfers a second with the default settings; ${rollup.toLocaleString("en")}, which is ${(rollup / anvil).toFixed(2)} of anvil, but Bitcoin [takes the data of only 6 a second](docs/guides/mojave-settlement.md#when-bitcoin-cant-keep-up)`,
  ];
}
