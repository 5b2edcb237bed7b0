/** Mutation testing: loads a module with a deliberate bug patched into its sources, to prove that a test finds it. */
import { randomUUID } from "node:crypto";
import { rm } from "node:fs/promises";
import { join, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { rolldown } from "rolldown";
import { root } from "./sources.ts";

/** Mutated bundles are written here, from where their imports resolve. */
const CACHE = join(root, "node_modules/.cache/coracle");

/** Replaces `from` by `to` in a source file. `from` must occur exactly once. */
export interface Mutation {
  /** Relative to the module's package, such as `src/core/election.ts`. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

/** Loads the module at `url`, which is in the folder `test` or `src` of a package, with all changes made. */
export async function loadBroken<Module>(url: URL, changes: readonly Mutation[]): Promise<Module> {
  const input = fileURLToPath(url);
  const packageDir = input.replace(/\/(?:test|src)\/.*$/, "");
  const unapplied = new Set(changes);
  const breakSources = {
    name: "break-sources",
    transform(code: string, id: string) {
      const fileChanges = changes.filter(({ file }) => file === relative(packageDir, id));
      return fileChanges.reduce((text, change) => {
        unapplied.delete(change);
        return mutate(text, change);
      }, code);
    },
  };
  const external = /^[^./]/;
  const bundle = await rolldown({ input, external, platform: "node", plugins: [breakSources], logLevel: "silent" });
  const file = join(CACHE, `${randomUUID()}.mjs`);
  try {
    await bundle.write({ file, codeSplitting: false });
    for (const change of unapplied) throw new TypeError(`${relative(packageDir, input)} does not load ${change.file}.`);
    return (await import(pathToFileURL(file).href)) as Module;
  } finally {
    await bundle.close();
    await rm(file, { force: true });
  }
}

/** The text with the change made. Throws unless `from` occurs exactly once. */
export function mutate(text: string, { file, from, to }: Mutation): string {
  const parts = text.split(from);
  if (parts.length !== 2) throw new TypeError(`${file} has ${parts.length - 1} places with: ${from}`);
  return parts.join(to);
}
