/** A copy of the checkout that has at most one mutant at a time. Only the packages that change are compiled again. */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { mutate } from "@coracle/testing/broken";
import { tempDir } from "../harness/cleanup.ts";
import { MUTATED_FUNCTION } from "./mark.ts";
import type { Mutant } from "./mutants.ts";

/** The mutant's sources, by their paths in the checkout. Throws unless each text to replace occurs exactly once. */
export function mutatedSources({ home, changes }: Mutant, checkout: string): Map<string, string> {
  const sources = new Map<string, string>();
  for (const change of changes) {
    const path = join(home, change.file);
    const text = sources.get(path) ?? readFileSync(join(checkout, path), "utf8") + MUTATED_FUNCTION;
    sources.set(path, mutate(text, change));
  }
  return sources;
}

/** Tests load compiled modules, so only drills need the bundled `programs`. */
function build(checkout: string, programs: boolean): void {
  const options = JSON.stringify({ only: ["kvstore", "whitewater"], programs });
  const script = `import("./scripts/prepare.mjs").then(({ prepare }) => prepare(${options}))`;
  execFileSync(process.execPath, ["--eval", script], { cwd: checkout, stdio: "pipe" });
}

/** It is removed at the end of the scope (cleanup.ts). */
export class Copy {
  readonly dir = tempDir();
  #mutant: Mutant | undefined;
  readonly #originals = new Map<string, string>();

  constructor() {
    build(root, false);
    const entries = readdirSync(root).filter((name) => name !== ".git");
    // Unlike Node's `cpSync`, this keeps the exact times, by which the build knows what is up to date.
    execFileSync("cp", ["-a", ...entries, this.dir], { cwd: root });
  }

  /** Builds the copy with only this mutant, or with none. */
  switchTo(mutant: Mutant | undefined, { programs }: { programs: boolean }): void {
    if (mutant !== this.#mutant) {
      for (const [file, text] of this.#originals) writeFileSync(file, text);
      this.#originals.clear();
      for (const [path, text] of mutant ? mutatedSources(mutant, this.dir) : []) {
        const file = join(this.dir, path);
        this.#originals.set(file, readFileSync(file, "utf8"));
        writeFileSync(file, text);
      }
      this.#mutant = mutant;
    }
    build(this.dir, programs);
  }
}
