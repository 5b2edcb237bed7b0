/**
 * node scripts/released-data.mjs RELEASE [CHECKOUT]: lets the programs of a release store the test data that all later
 * versions must open. CHECKOUT is a checkout of that release; by default it is this one. See released/README.md.
 */
import { execFileSync } from "node:child_process";
import { isAbsolute, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { root } from "./build/workspaces.mjs";
import { prepare } from "./prepare.mjs";

const [release, checkout = root] = process.argv.slice(2);
if (release === undefined) {
  console.error("Usage: node scripts/released-data.mjs RELEASE [CHECKOUT]");
  process.exit(2);
}
await prepare({ types: false });
execFileSync(process.execPath, [join(checkout, "scripts/prepare.mjs"), "--no-types"], { stdio: "inherit" });

// Node.js 20 can't run TypeScript.
const { build } = await import("rolldown");
const file = join(root, "node_modules/.cache/coracle-released-data.mjs");
await build({
  input: join(root, "scripts/released/keep.ts"),
  platform: "node",
  external: (id) => !id.startsWith(".") && !isAbsolute(id),
  output: { file },
});
const { keepRelease } = await import(pathToFileURL(file).href);
process.exit((await keepRelease(release, resolve(checkout))) ? 0 : 1);
