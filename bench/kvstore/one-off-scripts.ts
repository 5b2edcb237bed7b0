/** The memory that scripts leave which have a value in their text, and so run only once. */
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "../../systems/kvstore/dist/index.js";
import { inParallel } from "../harness/measure.ts";
import { memoryBytes } from "../harness/processes.ts";
import { fixed, type Row, table } from "../harness/report.ts";
import { callRedis } from "../parts/redis.ts";
import { HOST, type System, startAllIn } from "./systems.ts";

export const ONE_OFF_SCRIPTS = "one-off scripts";

const SCRIPTS = 8000;
const CLIENTS = 4;
const SETTLE_MS = 2000;

/** Resolves with the primary's MiB after the calls. */
async function memoryAfter({ port, pids }: System, idOf: (call: number) => number): Promise<number> {
  let next = 0;
  await inParallel(CLIENTS, async () => {
    await using client = await Client.open({ host: HOST, port, timeoutMs: 60_000 });
    while (next < SCRIPTS) {
      const script = `redis.call('lpush',KEYS[1],${idOf(next++)}) return redis.call('ltrim',KEYS[1],0,999)`;
      await client.callAll([["EVAL", script, "1", "recent"]]);
    }
  });
  await sleep(SETTLE_MS);
  return memoryBytes(pids[0] as number, "RssAnon") / 2 ** 20;
}

export async function oneOffScriptsSection(): Promise<string[]> {
  const rows: Row[] = [];
  for (const system of await startAllIn()) {
    const idle = memoryBytes(system.pids[0] as number, "RssAnon") / 2 ** 20;
    const same = await memoryAfter(system, () => -1);
    const distinct = await memoryAfter(system, (call) => call);
    const [, cached = ""] = /number_of_cached_scripts:(\d+)/.exec(String(await callRedis(system.port, "INFO"))) ?? [];
    rows.push([system.name, ...[idle, same, distinct, distinct - same].map((mib) => fixed(mib)), cached]);
  }
  const calls = fixed(SCRIPTS);
  const head = ["MiB of the primary", "idle", `after ${calls} calls of one`, `after ${calls} others`, "they left"];
  return ["## One-off scripts", "Resident memory without mapped files.", table([...head, "cached scripts"], rows)];
}
