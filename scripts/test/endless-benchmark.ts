/** A benchmark that prints its folder and its server, and then waits until that server ends. */
import { once } from "node:events";
import { cleanUpOnInterrupt, tempDir, withCleanup } from "../../bench/harness/cleanup.ts";
import { startProcess } from "../../bench/harness/processes.ts";

cleanUpOnInterrupt();
await withCleanup(async () => {
  const dir = tempDir();
  await withCleanup(() => {
    const server = startProcess("sleep", ["1000"]);
    console.log(JSON.stringify({ dir, pid: server.pid }));
    return once(server, "exit");
  });
  console.error("a result");
});
