// The entry point of ./coracle: builds what the command needs, then runs it. A system that is needed without being
// named, as by `kubectl apply`, is built then: see packages/cli/src/build-on-demand.ts.
import { workspaceDirs } from "./build/workspaces.mjs";
import { prepare } from "./prepare.mjs";

const words = process.argv.slice(2);
const systems = words.filter((word) => workspaceDirs.includes(`systems/${word}`));
// A service of the user's own may import any package.
const runsOwnService = systems.length === 0 && (words.includes("up") || words.includes("drill"));
await prepare(runsOwnService ? { types: false } : { only: systems });
await import(new URL("../node_modules/.cache/coracle/current/packages/cli/bin/coracle.js", import.meta.url).href);
