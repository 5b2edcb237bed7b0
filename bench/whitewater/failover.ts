/** Measures a failover of whitewater or etcd. */
import { setTimeout as sleep } from "node:timers/promises";
import { putOf, putOnce, VALUE } from "./load.ts";
import type { System } from "./servers.ts";

/**
 * The time from the leader's death until one of the other members acknowledges a write. Writes are tried continuously.
 */
export async function timeFailover(system: System): Promise<number> {
  const dead = await system.killLeader();
  const diedAt = performance.now();
  const left = system.ports.filter((port) => port !== dead);
  const ms = await Promise.race(left.map((port) => untilWritten(port, diedAt)));
  await system.heal();
  await sleep(1500);
  return ms;
}

async function untilWritten(port: number, since: number): Promise<number> {
  while (performance.now() - since < 30_000) {
    // Give up an attempt that hangs, like a client with a deadline, and try again at once.
    if (await putOnce(port, putOf("bench/after-kill", VALUE), 500)) return performance.now() - since;
    await sleep(5);
  }
  return Number.NaN;
}
