/** Worker threads: where their code is, how to wait for them, and how to keep them running. */

export { ThreadError } from "../errors.ts";
export { compiledPath, compiledUrl } from "./compiled.ts";
export { heapLimits } from "./heap-limits.ts";
export { JobThread } from "./job-thread.ts";
export { LastKnown } from "./last-known.ts";
export { nextMessage, type Watchdog } from "./next-message.ts";
export { exitThread, serveJobs } from "./self-exit.ts";
export { superviseThread, type ThreadFailure } from "./supervise.ts";
