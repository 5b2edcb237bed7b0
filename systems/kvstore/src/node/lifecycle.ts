/** How a member's process ends: while it still waits to start, and when its data must be opened anew. */

/** For a long wait before `runPod` handles signals. A container's first process ignores one that has no listener. */
export async function exitingOnSigterm<T>(wait: () => Promise<T>): Promise<T> {
  const exit = (): never => process.exit(0);
  process.on("SIGTERM", exit);
  try {
    return await wait();
  } finally {
    process.off("SIGTERM", exit);
  }
}
