/** The thread that `serveComet` starts. */
import { parentPort, workerData } from "node:worker_threads";
import type { Backend } from "@coracle/evm";
import { messageOf } from "../errors.ts";
import { type CometOptions, serveOnThisThread } from "./serve.ts";
import type { FromThread } from "./thread.ts";

const { module, data, options } = workerData as { module: string; data: unknown; options: CometOptions };
const notify = (message: FromThread) => parentPort?.postMessage(message);

const fail = (error: unknown): void => notify({ type: "failed", message: messageOf(error) });

async function start(): Promise<void> {
  const { createBackend } = (await import(module)) as { createBackend(data: unknown): Promise<Backend> | Backend };
  const { host, port, close } = await serveOnThisThread(await createBackend(data), options, fail);
  parentPort?.once("message", async () => {
    await close();
    // Exit explicitly, because the backend's stores and ports would keep the thread alive.
    process.exit(0);
  });
  notify({ type: "listening", host, port });
}

start().catch(fail);
