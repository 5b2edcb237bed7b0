/**
 * Compiles the test files of a run in one pass, so that Node.js can load them itself (see `runner.ts`). Vitest would
 * transform each file several times in JavaScript, and ask its main process about every import.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { type Plugin, rolldown } from "rolldown";
import type { TestProject } from "vitest/node";
import { compiledPathOf } from "./compiled.ts";

/** Vitest must load these files: it moves their mocks above the imports, and writes snapshots into them. */
const NEEDS_VITEST = /\bvi\.mock\(|InlineSnapshot\(/;
const HOME = /^(?:packages|systems)\/[^/]+/;

/** Vitest's `globalSetup`. Each run has a folder of its own, so that none finds stale files or disturbs another. */
export async function setup({ vitest, config: { root } }: TestProject): Promise<void> {
  const projects = vitest.projects.filter(({ config }) => config.runner);
  const files = vitest.state
    .getPaths()
    .filter((file) => projects.some((project) => project.matchesTestGlob(file)))
    .filter((file) => !NEEDS_VITEST.test(readFileSync(file, "utf8")));
  if (files.length === 0) return;
  const dir = mkdtempSync(join(root, "node_modules/.cache/coracle-tests-"));
  process.once("exit", () => rmSync(dir, { recursive: true, force: true }));
  await compile(files, root, dir);
  linkLibraries(files, root, dir);
  process.env.COMPILED_TESTS = dir;
}

async function compile(input: string[], root: string, dir: string): Promise<void> {
  await using build = await rolldown({
    input,
    platform: "node",
    // The helper for `using` is part of the bundler, and not installed.
    external: /^(?!@oxc-project\/runtime)[^./\0]/,
    plugins: [onlyTests],
    makeAbsoluteExternalsRelative: false,
    treeshake: false,
    transform: { target: "node26" },
    logLevel: "silent",
  });
  await build.write({
    dir,
    preserveModules: true,
    preserveModulesRoot: root,
    entryFileNames: "[name].mjs",
    keepNames: true,
    sourcemap: true,
    sourcemapExcludeSources: true,
  });
}

const onlyTests: Plugin = {
  name: "only-tests",
  // What Node.js can load already must stay where it is, or it would be loaded twice.
  resolveId: {
    filter: { id: /^\..*(?:\/src\/.*\.ts|\/dist\/.*\.js|\.[cm]js)$/ },
    handler(name, importer = "") {
      const path = resolve(dirname(importer), name);
      const file = compiledPathOf(path) ?? path;
      return /js$/.test(file) && existsSync(file) ? { id: pathToFileURL(file).href, external: true } : null;
    },
  },
  // Tests find fixtures and programs from where their sources are. This adds no line, so source maps stay right.
  transform: {
    filter: { code: "import.meta." },
    handler(code, id) {
      const place = { url: pathToFileURL(id).href, dirname: dirname(id), filename: id };
      return { code: `Object.assign(import.meta, ${JSON.stringify(place)});${code}`, map: null };
    },
  },
};

/** A package may have its own version of a library. */
function linkLibraries(files: readonly string[], root: string, dir: string): void {
  for (const home of new Set(files.flatMap((file) => HOME.exec(relative(root, file)) ?? []))) {
    mkdirSync(join(dir, home), { recursive: true });
    symlinkSync(join(root, home, "node_modules"), join(dir, home, "node_modules"));
  }
}
