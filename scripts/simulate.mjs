// Runs the simulation of a whole store: npm run simulate.
import { prepare } from "./prepare.mjs";

await prepare({ types: false, programs: false });
await import("../simulation/main.ts");
