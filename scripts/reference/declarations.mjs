/** Metrics, error codes and exports. */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { byFirstCell, code, compiled, exported, prose, root, SYSTEMS, sources, table } from "./tables.mjs";

/** Stands for a registry, for a list of them, and for the member that is measured. It notes what is registered. */
function recorder(rows) {
  const known = {
    registerMetric: ({ name, help, labelNames }) => rows.set(name, [labelNames.join(", "), help]),
    forEach: (visit) => visit(anything),
    [Symbol.iterator]: () => [anything].values(),
    // Options of mezo's metrics. The first is the default of `instrumentation.namespace`.
    namespace: "cometbft",
    publicKey: "00",
    [Symbol.toPrimitive]: () => "",
  };
  const anything = new Proxy(() => {}, { get: (_, key) => known[key] ?? anything, apply: () => anything });
  return anything;
}

/** Runs the `register` and `observe` functions of each `*metrics.ts`. Metrics in other files are found by their names. */
async function metricsOf(system) {
  const rows = new Map();
  const anything = recorder(rows);
  for (const file of sources(`systems/${system}`).filter(({ text }) =>
    /new (Counter|Gauge|Histogram)|addGauges/.test(text),
  )) {
    for (const [, name, help] of file.text.matchAll(new RegExp(`"(${system}_\\w+)",\\s+(?:help: )?"(.+?)",`, "g")))
      if (!rows.has(name)) rows.set(name, ["", help]);
    if (!file.path.endsWith("metrics.ts")) continue;
    for (const [name, register] of Object.entries(await compiled(file)))
      if (/^(register|observe)/.test(name)) register(...Array(4).fill(anything))?.observe?.(anything, anything);
  }
  if (sources(`systems/${system}`).some(({ text }) => text.includes("registerRpcMetrics(")))
    (await import("@coracle/pod")).registerRpcMetrics(anything, system);
  return [...rows].map(([name, rest]) => [code(name), ...rest]);
}

export async function metrics() {
  const sections = [
    "Besides these, every pod reports on its Node.js process. [Monitoring](../guides/monitoring.md) says how to collect them.",
  ];
  for (const system of SYSTEMS)
    sections.push(`## ${system}`, table(["metric", "labels", "meaning"], await metricsOf(system)));
  return sections;
}

const COMMENT = String.raw`(?:/\*\*((?:(?!\*/)[^])*)\*/\s*)?`;

const commentText = (comment = "") =>
  comment
    .replace(/^ *\* ?/gm, "")
    .replace(/\{@link (.*?)\}/g, "`$1`")
    .trim();

const manifests = readdirSync(join(root, "packages"))
  .sort()
  .map((name) => ({ home: `packages/${name}`, file: join(root, "packages", name, "package.json") }))
  .map(({ home, file }) => ({ home, ...JSON.parse(readFileSync(file, "utf8")) }))
  .filter((manifest) => !manifest.private);

/** Each union of codes, with the comment on it and those on its members. */
function codesOf(home) {
  const unions = new RegExp(String.raw`${COMMENT}export type (\w+Error)Code =((?:\s*${COMMENT}\|? "[^"]+")+);`, "g");
  return sources(home).flatMap(({ text }) =>
    [...text.matchAll(unions)].flatMap(([, comment, name, members]) => {
      const rows = [...members.matchAll(new RegExp(String.raw`${COMMENT}\|? "([^"]+)"`, "g"))].map(
        ([, about, value]) => [code(value), commentText(about)],
      );
      const codes = rows.some(([, about]) => about)
        ? table(["code", "meaning"], rows)
        : `Codes: ${rows.map(([value]) => value).join(", ")}.`;
      return [`## ${name} (${home.split("/")[1]})`, prose(commentText(comment)), codes];
    }),
  );
}

export async function errorCodes() {
  const numbers = (codes) =>
    table(
      ["code", "name"],
      Object.entries(codes).map(([name, value]) => [String(value), name]),
    );
  return [
    "Programs read an error's `code`, and people its message. The systems' commands exit with 0 when done, 1 when refused or " +
      "not found, 2 for wrong usage or settings, and 3 if no server answers.",
    ...[...manifests.map(({ home }) => home), ...SYSTEMS.map((name) => `systems/${name}`)].flatMap(codesOf),
    "## Bitcoin's JSON-RPC",
    numbers(await exported("systems/blockchain", "RPC_CODES")),
    "## Ethereum's JSON-RPC",
    numbers(await exported("packages/evm", "(?:codes|CODES)", "rpc/errors")),
  ];
}

const DECLARATION = new RegExp(
  String.raw`${COMMENT}^export (?:abstract |async )?(class|const|function|interface|type)\*? (\w+)`,
  "gm",
);

/** What a file declares and passes on, by name: the kind, and the first sentence of the doc comment. */
function exportsOf(home, path) {
  const { text } = sources(home).find((file) => file.path === path);
  const summary = (comment) => commentText(comment).split(/(?<=\.)\s+(?=[A-Z`@])|\n\n/)[0];
  const found = new Map(
    [...text.matchAll(DECLARATION)].map(([, comment, kind, name]) => [name, [kind, summary(comment)]]),
  );
  for (const [, names, from] of text.matchAll(/^export (?:type )?(\*|\{[^}]*\})(?: from "(.+)")?/gm)) {
    const there = from?.startsWith(".") ? exportsOf(home, join(dirname(path), from)) : new Map();
    const items =
      names === "*" ? [...there.keys()] : names.replace(/\/\*[\s\S]*?\*\/|\/\/.*|\btype |[{}]/g, "").split(",");
    for (const [name, alias] of items.map((item) => item.trim().split(" as ")).filter(([name]) => name)) {
      const [kind, about] = there.get(name) ?? ["", from?.startsWith("@") ? `From ${code(from)}.` : ""];
      found.set(alias ?? name, [kind, alias ? `Another name of ${code(name)}.` : about]);
    }
  }
  return found;
}

export const libraries = () => [
  "The first sentence of each doc comment; your editor shows the rest. Each library's README has an example.",
  ...manifests.flatMap(({ home, name, exports }) => {
    const at = (target) => exportsOf(home, (target.default ?? target).replace("./dist/", "").replace(/\.js$/, ".ts"));
    const main = exports["."] ? at(exports["."]) : new Map();
    return Object.entries(exports).flatMap(([entry, target]) => {
      const found = [...at(target)].sort(byFirstCell);
      const rows = found.map(([name, rest]) => [code(name), ...rest]);
      const isPart = entry !== "." && found.every(([name]) => main.has(name));
      const body = isPart
        ? `A part of ${code(name)}: ${rows.map(([name]) => name).join(", ")}.`
        : table(["name", "kind", "what it is"], rows);
      return [`## ${name}${entry.slice(1)}`, body];
    });
  }),
];
