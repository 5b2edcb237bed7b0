/**
 * Sends requests for very many keys at once while one client writes continuously. Measures how long that client has to
 * wait, and whether an election takes place.
 */

import { execFile } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { tempDir } from "../harness/cleanup.ts";
import { timed } from "../harness/measure.ts";
import { memoryRow } from "../harness/memory.ts";
import type { Row } from "../harness/report.ts";
import { fill, putOf, putOnce } from "./load.js";
import { endpointsOf, type System, V3 } from "./servers.js";

const FILLERS = 300;
/** How long after the compaction the memory is read. */
const SETTLE_MS = 30_000;
/** The work that a request causes afterwards counts too. */
const AFTERWARDS_MS = 1500;
const BETWEEN_MS = 500;
const execute = promisify(execFile);
export const LARGE_HEAD = ["", "took s", "longest without a write ms", "elections", "then MiB of a member"];

interface Writing {
  /** The longest time between two acknowledged writes since the last call. */
  gapMs(): number;
  stop(): Promise<void>;
}

function startWriting({ ports }: System): Writing {
  let [longestMs, lastAt, isOver] = [0, performance.now(), false];
  const write = async (): Promise<void> => {
    for (let n = 0; !isOver; n++) {
      if (await putOnce(ports[n % ports.length] as number, putOf("probe", Buffer.from(String(n))), 5000)) {
        longestMs = Math.max(longestMs, performance.now() - lastAt);
        lastAt = performance.now();
      }
      await sleep(3);
    }
  };
  const writing = write();
  return {
    gapMs: () => {
      const gapMs = longestMs;
      [longestMs, lastAt] = [0, performance.now()];
      return gapMs;
    },
    stop: async () => {
      isOver = true;
      await writing;
    },
  };
}

export async function large(system: System, keys: number): Promise<Row[]> {
  await fill(system.ports, FILLERS, keys, (n) => `large/${String(n).padStart(8, "0")}`);
  const [one = 0] = system.ports;
  const etcdctl = async (ports: readonly number[], ...words: readonly string[]): Promise<string> => {
    const all = ["--endpoints", endpointsOf(ports), "--command-timeout=60s", ...words];
    return (await execute("etcdctl", all, { env: V3, maxBuffer: 2 ** 30, encoding: "latin1" })).stdout;
  };
  interface Status {
    readonly Status: { readonly raftTerm: number; readonly header: { readonly revision: number } };
  }
  const status = async (): Promise<Status["Status"]> =>
    (JSON.parse(await etcdctl([one], "endpoint", "status", "-w", "json")) as readonly Status[])[0]?.Status as never;
  const requests: readonly (readonly [string, () => Promise<unknown>])[] = [
    ["get all, keys only", () => etcdctl([one], "get", "large/", "--prefix", "--keys-only")],
    ["get 50,000", () => etcdctl([one], "get", "large/", "--prefix", "--limit=50000", "-w", "protobuf")],
    ["hashkv of all members", () => etcdctl(system.ports, "endpoint", "hashkv")],
    ["snapshot save", () => etcdctl([one], "snapshot", "save", join(tempDir(), "snapshot.db"))],
    ["del all", () => etcdctl([one], "del", "large/", "--prefix")],
    ["compact", async () => etcdctl([one], "compact", String((await status()).header.revision))],
    [`until ${SETTLE_MS / 1000} s after it`, () => sleep(SETTLE_MS - BETWEEN_MS - 2 * AFTERWARDS_MS)],
  ];
  const writing = startWriting(system);
  const rows: Row[] = [];
  for (const [what, run] of requests) {
    await sleep(BETWEEN_MS);
    const { raftTerm } = await status();
    writing.gapMs();
    const { seconds } = await timed(run);
    await sleep(AFTERWARDS_MS);
    const [, memory = ""] = memoryRow(what, [system.pids()]);
    const gapMs = writing.gapMs();
    const elections = (await status()).raftTerm - raftTerm;
    rows.push([`${what}, ${system.name}`, seconds.toFixed(1), Math.round(gapMs), elections, memory]);
    console.error(rows.at(-1)?.join(" "));
  }
  await writing.stop();
  return rows;
}
