/** The thread that hashes passwords, one after the other (see passwords.ts). */
import { parentPort } from "node:worker_threads";
import { compareSync, hashSync } from "bcryptjs";
import type { Task } from "./passwords.ts";

parentPort?.on("message", ({ password, ...task }: Task) => {
  const result = "cost" in task ? hashSync(password, task.cost) : compareSync(password, task.hash);
  parentPort?.postMessage(result);
});
