import { fileURLToPath } from "node:url";

/**
 * Finds a file in `dist` that Node.js loads by path, even if the caller runs from `src`, as in tests. `from` is the URL
 * of the caller's module. Write `name` there as a literal, such as "./worker.js": the bundler finds modules by it.
 */
export const compiledUrl = (name: string, from: string): URL =>
  new URL(name, from.replace(/^(.*)\/src\/(?=.*\.ts$)/, "$1/dist/"));

export const compiledPath = (name: string, from: string): string => fileURLToPath(compiledUrl(name, from));
