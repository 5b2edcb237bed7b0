/** A thread of `bin/simulate.mjs`. Runs the seeds that it receives, and reports their results. */
import { parentPort, workerData } from "node:worker_threads";
import { KINDS, problemsOf, type RunKind } from "./kinds.ts";
import { run } from "./world.ts";

interface Task {
  readonly kind: string;
  readonly from: number;
  readonly count: number;
}

function perform({ kind: name, from, count }: Task) {
  const kind = KINDS.find((each) => each.name === name) as RunKind;
  const sum = { runs: count, failovers: 0, epochs: 0, acknowledged: 0, reads: 0 };
  const found: { kind: string; seed: number; problem: string }[] = [];
  for (let seed = from; seed < from + count; seed++) {
    const result = run({ seed, ...kind.options });
    const [problem] = problemsOf(kind, result);
    if (problem !== undefined) found.push({ kind: name, seed, problem });
    for (const key of ["failovers", "epochs", "acknowledged", "reads"] as const) sum[key] += result[key];
  }
  return { sum, found };
}

const names = KINDS.map(({ name }) => name);
if (workerData === "kinds") parentPort?.postMessage(names);
else parentPort?.on("message", (task: Task) => parentPort?.postMessage(perform(task)));
