/**
 * Makes tests load compiled code. Tests import sources, which Vitest loads one module after another. If the sources
 * have just been compiled, as by `npm test`, Node.js can load the output in a fraction of the time.
 *
 * Modules that Node.js loads itself do not see Vitest's mocks. So a test with mocks loads the sources of the modules
 * that are mocked, and of all that import one, also by way of others.
 */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { Plugin } from "vitest/config";

const SOURCE = /^(.*\/(?:packages|systems)\/[^/]+)\/src\/(.+)\.ts$/;
const MOCK = /\bvi\.mock\(\s*"([^"]+)"/g;
const IMPORT = /^(?:import|export) (?!type )(?:[^;"]* from )?"([^"]+)"|\bimport\(\s*"([^"]+)"/gm;

/** Where the build has put this file, if it is a source of a package. */
export const compiledPathOf = (file: string): string | undefined =>
  SOURCE.test(file) ? file.replace(SOURCE, "$1/dist/$2.js") : undefined;

export const compiledSources = (): Plugin => ({
  name: "compiled-sources",
  enforce: "pre",
  resolveId(name, importer) {
    if (!name.startsWith(".") || importer === undefined) return undefined;
    const file = resolve(dirname(importer), name);
    if (!SOURCE.test(file)) return undefined;
    const seesMocks = SOURCE.test(importer) || modulesIn(importer, MOCK).length > 0;
    return seesMocks && reachesMock(file) ? undefined : compiledPathOf(file);
  },
});

/** The modules that a file names in this way. Relative names become absolute paths. */
const modulesIn = (file: string, pattern: RegExp): string[] =>
  [...readFileSync(file.replace(/\?.*/, ""), "utf8").matchAll(pattern)]
    .map(([, name, otherName]) => name ?? otherName ?? "")
    .map((name) => (name.startsWith(".") ? resolve(dirname(file), name) : name));

function memoized<T>(compute: (key: string) => T): (key: string) => T {
  const results = new Map<string, T>();
  return (key) => results.get(key) ?? (results.set(key, compute(key)).get(key) as T);
}

const importsOf = memoized((file) => (SOURCE.test(file) ? modulesIn(file, IMPORT) : []));

/** Of all tests in the folder, because Vitest resolves a module's imports once for all of them. */
const mocksIn = memoized((folder) =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".test.ts"))
    .flatMap((name) => modulesIn(join(folder, name), MOCK)),
);

const reachesMock = memoized((file) => {
  const reached = new Set([file]);
  for (const module of reached) for (const imported of importsOf(module)) reached.add(imported);
  return mocksIn(file.replace(SOURCE, "$1/test")).some((mocked) => reached.has(mocked));
});
