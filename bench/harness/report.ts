/** Runs a benchmark, and formats its page of results. */
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { cpus, loadavg, totalmem } from "node:os";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { cleanUpOnInterrupt, withCleanup } from "./cleanup.ts";
import { median } from "./measure.ts";
import { problemOfChoice } from "./only.ts";
import { trackSteal } from "./steal.ts";

/** Git ignores this folder, so that a trial does not replace a recorded result. */
export const OUT = fileURLToPath(new URL("../out/", import.meta.url));

export type Row = readonly (string | number)[];

export function table(head: readonly string[], rows: readonly Row[]): string {
  const lines = [head, head.map((_, column) => (column === 0 ? "---" : "---:")), ...rows];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

export const fixed = (value: number, digits = 0): string =>
  value.toLocaleString("en", { minimumFractionDigits: digits, maximumFractionDigits: digits });

/** The median, and after it the lowest and the highest value: `12.5 (11.9–14.0)`. */
export function spread(values: readonly number[], digits = 0): string {
  const range = ` (${fixed(Math.min(...values), digits)}–${fixed(Math.max(...values), digits)})`;
  return fixed(median(values), digits) + (values.length > 1 ? range : "");
}

export const percent = (ratio: number): string => `${Math.round(100 * ratio)} %`;
export const times = (ratio: number): string => `${ratio.toFixed(ratio < 10 ? 1 : 0)} ×`;
export const mib = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`;

/**
 * Prints and saves the paragraphs that `run` returns, below the command, commit and machine. Then ends the process. A
 * benchmark with several pages adds a `suffix` to their names.
 */
export async function benchmark(run: () => Promise<readonly string[]>, suffix = ""): Promise<never> {
  const name = basename(process.argv[1] ?? "", ".js");
  const args = process.argv.slice(2).map((word) => (/^[\w,./:=-]+$/.test(word) ? word : `'${word}'`));
  const loadBefore = loadavg()[0]?.toFixed(1);
  const stolenShare = trackSteal();
  cleanUpOnInterrupt();
  const paragraphs = await withCleanup(run);
  const stolen = stolenShare();
  const commit = execFileSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8" }).trim();
  const machine = `${cpus().length} × ${cpus()[0]?.model.trim()}, ${Math.round(totalmem() / 2 ** 30)} GB`;
  const page = `# ${name}${suffix}: the last run

- Command: \`npm run bench -- ${[name, ...args].join(" ")}\`
- Date: ${new Date().toISOString().slice(0, 16).replace("T", " ")} UTC, commit ${commit}
- Machine: ${machine}, Node ${process.version}; load average ${loadBefore} before the run, ${loadavg()[0]?.toFixed(1)} after${stolen > 0 ? `; CPU steal ${percent(stolen)}` : ""}
- A figure with a range after it is the median of the rounds, with the lowest and the highest.

${paragraphs.join("\n\n")}
`;
  process.stdout.write(page);
  mkdirSync(OUT, { recursive: true });
  writeFileSync(`${OUT}${name}${suffix}.md`, page);
  const problem = problemOfChoice();
  if (problem) console.error(`\n${problem}`);
  process.exit(problem ? 2 : process.exitCode);
}
