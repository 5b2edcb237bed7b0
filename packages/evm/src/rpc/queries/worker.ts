/** The thread that `QueryThread` starts. */
import { parentPort, workerData } from "node:worker_threads";
import { serveJobs } from "@coracle/base/threads";
import type { Backend } from "../../backend.ts";
import { type Context, openContext } from "../context.ts";
import { errorBody } from "../errors.ts";
import { callMethod } from "../methods/methods.ts";
import { resultText } from "../server/dispatch.ts";
import type { Query, QueryAnswer, QueryThreadData } from "./thread.ts";

const { module, data, limits } = workerData as QueryThreadData;

async function answer(context: Context, { method, params }: Query): Promise<QueryAnswer> {
  try {
    // The client may have heard of a block that this thread has not seen yet.
    context.backend.refresh?.();
    return { text: resultText(await callMethod(context, undefined, method, params)) };
  } catch (error) {
    return { error: errorBody(error) };
  }
}

async function serve(): Promise<void> {
  const { createBackend } = (await import(module)) as { createBackend(data: unknown): Promise<Backend> | Backend };
  const context = openContext(await createBackend(data), limits);
  serveJobs(async (query: Query) => parentPort?.postMessage(await answer(context, query)));
}

void serve();
