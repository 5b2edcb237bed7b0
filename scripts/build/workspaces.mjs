// The packages and systems of the checkout. This file uses only Node's own modules and plain JavaScript, because it
// runs before anything is installed.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../..", import.meta.url));
export const exists = (path) => existsSync(join(root, path));
export const manifestOf = (home) => JSON.parse(readFileSync(join(root, home, "package.json"), "utf8"));

/** Their folders, such as `systems/kvstore`. */
export const workspaceDirs = ["packages", "systems"]
  .flatMap((kind) => readdirSync(join(root, kind)).map((name) => `${kind}/${name}`))
  .filter((home) => exists(`${home}/package.json`));

export const isCompiled = (home) => exists(`${home}/dist`);

/** The folders of the named packages, and of all that they depend on. */
export function withDependencies(names) {
  const homes = new Set(workspaceDirs.filter((home) => names.includes(basename(home))));
  for (const home of homes)
    for (const name of Object.keys(manifestOf(home).dependencies ?? {}))
      if (name.startsWith("@coracle/")) homes.add(`packages/${basename(name)}`);
  return workspaceDirs.filter((home) => homes.has(home));
}
