/**
 * node scripts/released-data.mjs RELEASE [CHECKOUT]: lets the programs of a release store the test data that all later
 * versions must open. CHECKOUT is a checkout of that release; by default it is this one. See released/README.md.
 */
import { execFileSync } from "node:child_process";
import { join, resolve } from "node:path";
import { root } from "./build/workspaces.mjs";
import { prepare } from "./prepare.mjs";

const [release, checkout = root] = process.argv.slice(2);
if (release === undefined) {
  console.error("Usage: node scripts/released-data.mjs RELEASE [CHECKOUT]");
  process.exit(2);
}
await prepare({ types: false });
execFileSync(process.execPath, [join(checkout, "scripts/prepare.mjs"), "--no-types"], { stdio: "inherit" });

const { keepRelease } = await import("./released/keep.ts");
process.exit((await keepRelease(release, resolve(checkout))) ? 0 : 1);
