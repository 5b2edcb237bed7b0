/**
 * Sets how soon V8 optimizes a function. Its compiler has threads of its own, but they share the container's CPU time,
 * and take half of it while the code is cold. That soon pays, so it is held back only for a while.
 *
 * A lower priority for those threads would not help: under a CPU limit they run on other cores, and use up the same
 * quota. Turning inlining off makes compiling cheaper, but leaves the hottest functions slow for good.
 */
import { setFlagsFromString } from "node:v8";

const FLAG = "--invocation-count-for-turbofan";
/** After how many calls a function is optimized. `usual` is V8's default. */
const THRESHOLD = { usual: 3000, held: 18_000, starved: 60_000 };

const holders = new Set<object>();
let current = THRESHOLD.usual;
let isPostponed = false;

function update(): void {
  const wanted = THRESHOLD[isPostponed ? "starved" : holders.size > 0 ? "held" : "usual"];
  if (wanted === current || process.execArgv.some((flag) => flag.startsWith(`${FLAG}=`))) return;
  current = wanted;
  setFlagsFromString(`${FLAG}=${wanted}`);
}

/** While anybody holds it back, only the hottest functions are optimized. */
export function holdBackCompiler(holder: object, isHeld: boolean): void {
  if (isHeld) holders.add(holder);
  else holders.delete(holder);
  update();
}

/** While a process is starved, it makes do with the cheaper tier, which gives most of the speed for a fifth of the work. */
export function postponeCompiler(isStarved: boolean): void {
  isPostponed = isStarved;
  update();
}

/** @deprecated Does nothing: V8's cheaper tier compiles soon enough. */
export function optimizeSooner(): void {}

/** @deprecated Does nothing: what the cheaper tier compiles during a pause might never be optimized further. */
export function pauseCompiler(_durationMs: number): void {}
