/**
 * Makes tests load compiled code. Tests import sources, which Vitest loads one module after another. If the sources
 * have just been compiled, as by `npm test`, Node.js can load the output in a fraction of the time.
 */
import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import type { Plugin } from "vitest/config";

const source = /^(.*\/(?:packages|systems)\/[^/]+)\/src\/(.+)\.ts$/;
/** Modules that Node.js loads itself do not see Vitest's mocks, so tests with mocks must load sources. */
const replacesModules = /\bvi\.mock\(/;

export const compiledSources = (): Plugin => ({
  name: "compiled-sources",
  enforce: "pre",
  resolveId(name, importer) {
    if (!name.startsWith(".") || importer === undefined || source.test(importer)) return undefined;
    const [, home, module] = source.exec(resolve(dirname(importer), name)) ?? [];
    if (module === undefined || replacesModules.test(readFileSync(importer, "utf8"))) return undefined;
    return `${home}/dist/${module}.js`;
  },
});
