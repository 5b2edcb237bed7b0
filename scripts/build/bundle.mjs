// Bundles the modules that Node.js loads before every program of a pod into one file. This reduces the CPU time for
// loading them from 18 ms to 7 ms.
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";

const folder = fileURLToPath(new URL("../../packages/cluster/dist/network/preload", import.meta.url));
const bundle = await rolldown({ input: join(folder, "preload.js"), platform: "node" });
await bundle.write({ file: join(folder, "preload.cjs"), format: "cjs", comments: false, sourcemap: false });
await bundle.close();
