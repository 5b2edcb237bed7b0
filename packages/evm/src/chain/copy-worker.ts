/**
 * The thread that `writeCopy` starts. It never yields to the event loop while it writes, so everything it reads is from
 * the same moment of the chain.
 */
import { parentPort, workerData } from "node:worker_threads";
import { replaceFileSync } from "@coracle/base/files";
import { exitThread } from "@coracle/base/threads";
import { EvmError } from "../errors.ts";
import { openCopy } from "./copy.ts";
import type { CopyThreadData } from "./copy-file.ts";

const { dir, file, blocks, stop } = workerData as CopyThreadData;
const copy = openCopy(dir);
const items = copy.items({ blocks }).map((item) => {
  if (Atomics.load(stop, 0) === 1) throw new EvmError("disk", "The copy was canceled.");
  return item;
});
replaceFileSync(file, items);
parentPort?.postMessage(copy.newest);
// The chain's open files would keep the thread alive.
exitThread();
