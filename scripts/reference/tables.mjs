/** Helpers for generating docs/reference: loads exports of the compiled code, and formats Markdown tables. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

export const root = fileURLToPath(new URL("../..", import.meta.url));

export const SYSTEMS = ["kvstore", "whitewater", "blockchain", "mezo", "mojave"];

const cache = new Map();

/** The source files of a package, in the order of their paths. */
export function sources(home) {
  if (!cache.has(home)) {
    const paths = readdirSync(join(root, home, "src"), { recursive: true }).filter((path) => path.endsWith(".ts"));
    const read = (path) => ({ home, path, text: readFileSync(join(root, home, "src", path), "utf8") });
    cache.set(home, paths.sort().map(read));
  }
  return cache.get(home);
}

/** Imports the compiled form of a source file. */
export const compiled = ({ home, path }) =>
  import(pathToFileURL(join(root, home, "dist", path.replace(/\.ts$/, ".js"))).href);

/** The value that a package exports from one of its files, whose path may be narrowed down by `within`. */
export async function exported(home, name, within = "") {
  const declaration = new RegExp(`^export (?:const|function) (${name})\\b`, "m");
  const files = sources(home).filter(({ path, text }) => path.includes(within) && declaration.test(text));
  if (files.length !== 1)
    throw new Error(`${files.length} files of ${home} export ${name}, but the reference needs one.`);
  return (await compiled(files[0]))[declaration.exec(files[0].text)[1]];
}

export const code = (text) => (text === "" ? "" : `\`${text}\``);

export const list = (names) => names.map(code).join(", ");

/** Outside of code, GitHub would take `<name>` for a tag, and `*` for emphasis. */
export const prose = (text) => text.replace(/`[^`]*`|[<*]/g, (found) => (found.length > 1 ? found : `\\${found}`));

export function table(head, rows) {
  const line = (cells) =>
    `| ${cells.map((cell) => prose(cell).replace(/\s+/g, " ").replaceAll("|", "\\|")).join(" | ")} |`;
  return rows.length === 0 ? "" : [line(head), `|${"---|".repeat(head.length)}`, ...rows.map(line)].join("\n");
}

/** Sorts the same in every locale. */
export const byFirstCell = ([a], [b]) => Number(a > b) - Number(a < b);
