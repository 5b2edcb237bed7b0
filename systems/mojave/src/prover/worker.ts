/** The worker thread on which a prover executes batches. `ExecutionThread` starts it. */
import { parentPort } from "node:worker_threads";
import { loadFastCurves } from "@coracle/evm";
import { encodeBatch } from "../batch/batch.ts";
import { messageOf } from "../errors.ts";
import { type Execution, executeBatch } from "./execute.ts";
import type { ExecutionAnswer } from "./thread.ts";

const loaded = loadFastCurves();

function answer(execution: Execution): ExecutionAnswer {
  try {
    return { batch: encodeBatch(executeBatch(execution)) };
  } catch (error) {
    return { reason: messageOf(error) };
  }
}

parentPort?.on("message", (execution: Execution) => {
  void loaded.then(() => parentPort?.postMessage(answer(execution)));
});
