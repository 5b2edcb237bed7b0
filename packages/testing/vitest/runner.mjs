// Vitest's `runner`. It lets Node.js load the test files that precompile.ts has compiled. This file is JavaScript,
// because Vitest would take over the `import()` of a file that it has transformed.
import { existsSync } from "node:fs";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { TestRunner } from "vitest";

const { COMPILED_TESTS } = process.env;

// biome-ignore lint/style/noDefaultExport: Vitest requires it.
export default class extends TestRunner {
  importFile(file, kind) {
    const compiled = COMPILED_TESTS && join(COMPILED_TESTS, relative(this.config.root, file)).replace(/ts$/, "mjs");
    return compiled && existsSync(compiled) ? import(pathToFileURL(compiled).href) : super.importFile(file, kind);
  }

  /** Vitest shows the lines around a failure only if it has transformed the file. */
  async onAfterRunTask(test) {
    super.onAfterRunTask(test);
    if (test.result?.state === "fail") await this.moduleRunner.fetchModule(test.file.filepath);
  }
}
