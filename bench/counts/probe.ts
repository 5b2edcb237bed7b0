/** Loaded into a server by `--import`. It tells whoever connects how many bytes the main thread has allocated so far. */
import { createServer } from "node:net";
import { GCProfiler, getHeapStatistics } from "node:v8";
import { isMainThread } from "node:worker_threads";
import { probeAddress } from "./usage.ts";

function serve(): void {
  const collections = new GCProfiler();
  let freedBytes = 0;
  collections.start();
  const server = createServer((socket) => {
    for (const { beforeGC, afterGC } of collections.stop().statistics)
      freedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    collections.start();
    socket.end(String(freedBytes + getHeapStatistics().used_heap_size));
  });
  server.listen(probeAddress(process.pid)).unref();
}

if (isMainThread) serve();
