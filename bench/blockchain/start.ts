/**
 * Measures a node with 10,000 blocks: how long it takes to start after kill -9, and how much memory it needs when idle.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { tempDir } from "../harness/cleanup.ts";
import { alternate, pluck, timed } from "../harness/measure.ts";
import { cpuSeconds, memoryBytes, stopProcess } from "../harness/processes.ts";
import { mib, spread, table } from "../harness/report.ts";
import { KINDS, makeChain } from "./fixture.ts";
import { fillFolder, startOurNode } from "./ours.ts";

const BLOCKS = 10_000;
const ROUNDS = 5;
const REST_MS = 5000;

async function timeStart({ dir, height }: { dir: string; height: number }, round: number) {
  const { result: node, seconds } = await timed(() => startOurNode(dir, { NODE_IS_WEB_SERVER: "true" }));
  const cpu = cpuSeconds([node.pid]);
  if ((await node.height()) !== height) throw new TypeError("blocks are missing after kill -9");
  if (round === ROUNDS - 1) await sleep(REST_MS);
  const rssBytes = memoryBytes(node.pid);
  // Stop without a warning, since the next start must begin with what kill -9 leaves.
  await stopProcess(node.child, "SIGKILL");
  return { seconds, cpu, rssBytes };
}

export async function run(): Promise<string[]> {
  const { blocks } = makeChain({ blocks: BLOCKS - 433, payments: 1, every: 10, kinds: KINDS });
  const empty = { name: "without blocks", dir: tempDir(), height: 0 };
  const full = { name: `${blocks.length} blocks`, dir: tempDir(), height: blocks.length };
  await fillFolder(full.dir, blocks);
  const nodes = [empty, full];
  const rows = (await alternate(nodes, { rounds: ROUNDS, warmUp: 0 }, timeStart)).map((starts, i) => [
    nodes[i]!.name,
    spread(pluck(starts, "seconds"), 2),
    spread(pluck(starts, "cpu"), 2),
    mib(starts.at(-1)!.rssBytes),
  ]);
  return [
    `From the start of the process until it answers JSON-RPC, after kill -9; median of ${ROUNDS}. Memory is resident, ${REST_MS / 1000} s later, web server included.`,
    table(["node", "seconds", "s of CPU", "memory at rest"], rows),
    "Bound: loading the code, which a node without blocks spends as well; the difference is reading 10,000 headers.",
  ];
}
