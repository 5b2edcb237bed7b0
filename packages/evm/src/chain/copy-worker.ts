/**
 * The thread that `writeCopy` starts. It never yields to the event loop while it writes, so everything it reads is from
 * the same moment of the chain.
 */
import { parentPort, workerData } from "node:worker_threads";
import { replaceFileSync } from "@coracle/base/files";
import { openCopy } from "./copy.ts";
import type { CopyFileOptions } from "./copy-file.ts";

const { dir, file, blocks } = workerData as CopyFileOptions;
const copy = openCopy(dir);
replaceFileSync(file, copy.items({ blocks }));
parentPort?.postMessage(copy.newest);
