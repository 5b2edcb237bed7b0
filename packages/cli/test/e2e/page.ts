/** Runs the `console` blocks of a page of the manual, and checks that each command prints what the page shows. */
import { readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { root } from "@coracle/testing";
import { expect } from "vitest";
import type { Installation } from "./installation.ts";

export interface PageOptions {
  /** Runs only what is below this heading, with its subsections. */
  readonly section?: string;
  /** The page's examples, such as a bucket's URL, and what stands for them in commands and output. */
  readonly replace?: Readonly<Record<string, string | (() => string)>>;
  readonly env?: Readonly<Record<string, string>>;
  /** Default: the installation's home. */
  readonly cwd?: string;
  /** Both get the command as the page has it. */
  before?(command: string): unknown;
  after?(command: string, output: string): unknown;
}

/** A command must succeed, unless it ends with `# fails`. Its variables carry on to the next, as in one shell. */
export async function runPage(
  { home, sh }: Pick<Installation, "home" | "sh">,
  page: string,
  { section, replace = {}, env = {}, cwd = home, before, after }: PageOptions = {},
): Promise<void> {
  const text = await readFile(resolve(root, page), "utf8");
  const steps = stepsOf(section === undefined ? text : sectionOf(text, section));
  expect(steps, `the commands of ${page} ${section ?? ""}`).not.toEqual([]);
  const fill = (line: string): string =>
    Object.entries(replace).reduce(
      (filled, [from, to]) => filled.replaceAll(from, typeof to === "string" ? () => to : to),
      line,
    );
  const variables = join(home, "page-variables");
  await writeFile(variables, "");
  for (const { command, shown } of steps) {
    await before?.(command);
    const script = `. '${variables}'; set -a; trap "export -p > '${variables}'" EXIT\n${fill(command)}`;
    const { code, output } = await sh(script, { cwd, env });
    const transcript = `$ ${fill(command)}\n${output}`;
    if (command.endsWith("# fails")) expect(code, transcript).toBeGreaterThan(0);
    else expect(code, transcript).toBe(0);
    expect(firstMissing(shown.map(fill), output), `${transcript}\nlacks a line of the page`).toBeUndefined();
    await after?.(command, output);
  }
}

function sectionOf(text: string, title: string): string {
  // A comment in a block of code is no heading.
  const headings = [...text.matchAll(/^ *```[\s\S]*?^ *```|^(#+) (.*)/gm)].filter(([, marks]) => marks);
  const start = headings.find(([, , name]) => name === title);
  if (!start) return "";
  const end = headings.find((each) => each.index > start.index && each[1]!.length <= start[1]!.length);
  return text.slice(start.index, end?.index);
}

function stepsOf(text: string): { command: string; shown: string[] }[] {
  return [...text.matchAll(/^ *```console\n([\s\S]*?)^ *```/gm)]
    .flatMap(([, block = ""]) => block.split(/^ *\$ /m).slice(1))
    .map((step) => {
      const [command = "", ...shown] = step.split(/(?<!\\)\n/);
      return { command, shown: shown.filter((line) => !["", "..."].includes(line.trim())) };
    });
}

/** The lines must come in their order, and others may lie between them. */
function firstMissing(shown: readonly string[], output: string): string | undefined {
  const lines = output.split("\n");
  let last = -1;
  return shown.find((line) => {
    const pattern = patternOf(line);
    last = lines.findIndex((each, index) => index > last && pattern.test(each.trim()));
    return last === -1;
  });
}

/** Words with digits, such as times and ids, differ from run to run. `...` stands for any text. */
function patternOf(line: string): RegExp {
  const word = (text: string): string => (/\d/.test(text) ? "\\S+" : text.replace(/[^\w]/g, "\\$&"));
  const parts = line.split("...").map((part) => part.trim().split(/\s+/).map(word).join("\\s+"));
  return new RegExp(`^${parts.join(".*")}$`);
}
