/** The worker thread that runs long Lua scripts and functions (see thread.ts). */
import { receiveMessageOnPort, workerData } from "node:worker_threads";
import { type Cloneable, fromCloneable, toCloneable } from "../../lua/cloneable.ts";
import { allowMemory } from "../../lua/machine.ts";
import type { Value } from "../../lua/values.ts";
import { ReplyError } from "../../reply.ts";
import { toReply } from "./convert.ts";
import { ScriptEnvironment } from "./environment.ts";
import { FunctionLibrary, type LibraryFunction } from "./function-library.ts";
import type { ScriptHost } from "./library.ts";
import type { Result } from "./program.ts";
import { Script, shaOf } from "./script.ts";
import { type Shebang, shebangOf } from "./shebang.ts";
import { incrementAndNotify, type Message, REQUESTS, RESPONSES, type ThreadData } from "./thread.ts";

const { job, maxBytes, port, counts } = workerData as ThreadData;
allowMemory(maxBytes);

function send(message: Message): void {
  port.postMessage(message);
  incrementAndNotify(counts, REQUESTS);
}

/** Sends a request to the main thread and blocks until the response arrives. */
function request(message: Message): Cloneable {
  const before = Atomics.load(counts, RESPONSES);
  send(message);
  // Loop, since a late notification for the previous response can also end the wait.
  while (Atomics.load(counts, RESPONSES) === before) Atomics.wait(counts, RESPONSES, before);
  return (receiveMessageOnPort(port) as { message: Cloneable }).message;
}

const host: ScriptHost = {
  respVersion: 2,
  call: (words) => fromCloneable(request({ kind: "call", words, respVersion: host.respVersion })),
  mayCall: (words) => request({ kind: "mayCall", words }) as boolean | undefined,
  log: (level, text) => void request({ kind: "log", level, text }),
};

/** The program was compiled before, so it is valid. */
function run(): Result {
  const source = Buffer.from(job.source, "latin1");
  const [keys, args] = [job.keys, job.args].map((words) => words.map((word) => Buffer.from(word, "latin1")));
  const words = { keys: keys ?? [], args: args ?? [], host, timeMs: Number.POSITIVE_INFINITY };
  if (job.callee === undefined)
    return new Script(new ScriptEnvironment(), source, shaOf(source), shebangOf(job.source) as Shebang).run(words);
  const library = new FunctionLibrary(source);
  return library.run(library.functions.get(job.callee) as LibraryFunction, words);
}

request({ kind: "started" });
const result = run();
// This finds results that are too large for a reply, before they are copied to the other thread.
const reply = result instanceof ReplyError ? result : toReply(result, host.respVersion);
if (reply instanceof ReplyError) send({ kind: "failed", message: reply.message });
else send({ kind: "returned", value: toCloneable(result as Value), respVersion: host.respVersion });
// Stay until the other thread has the result and ends this one.
port.on("message", () => {});
