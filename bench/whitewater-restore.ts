/**
 * Fills whitewater to its quota, and restores its own snapshot over it. Reports the members' peak memory.
 *
 *     npm run bench -- whitewater-restore [--quota-mib 512] [--limit-mib 2048] [--bytes 1024] [--members 3] [--restores 2]
 *
 * Quota and memory limit default to those of the manifests. The members keep their log for a backup agent that has
 * fallen behind, which is the worst case. `BASELINE=FOLDER` measures the whitewater of another checkout instead.
 */
import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { root } from "@coracle/testing";
import { requestJson, sendRequest } from "../systems/whitewater/dist/cli/client.js";
import type { LogEnd } from "../systems/whitewater/dist/http/log-messages.js";
import { ProcessGroup } from "../systems/whitewater/dist/testing/process-group.js";
import { defer, tempDir } from "./harness/cleanup.ts";
import { timed } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds, memoryBytes } from "./harness/processes.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";
import { fill, keysForQuota } from "./whitewater/fill.ts";
import { programOf } from "./whitewater/servers.ts";

const options = parseOptions({ "quota-mib": 512, "limit-mib": 2048, bytes: 1024, members: 3, restores: 2 });
const { "quota-mib": quotaMib, "limit-mib": limitMib, bytes, members, restores } = options;
const HEAD = ["", "peak RSS MiB", "for each byte", "of the limit", "members' CPU s"];
const MIB = 2 ** 20;

const keys = keysForQuota(quotaMib, bytes);
const program = programOf(resolve(process.env.BASELINE ?? root));

async function holdLog({ endpoints }: ProcessGroup): Promise<void> {
  const target = { endpoints, timeoutMs: 60_000 };
  const { clusterId, term, index } = await requestJson<LogEnd>(target, { path: "/v1/log/end" });
  await sendRequest(target, { path: `/v1/log?cluster=${clusterId}&term=${term}&index=${index}` });
}

await benchmark(async () => {
  const group = new ProcessGroup({
    dir: tempDir(),
    size: members,
    program,
    execArgv: [`--max-old-space-size=${limitMib / 2}`],
    env: { QUOTA_MIB: String(quotaMib), MEMORY_LIMIT_MIB: String(limitMib) },
  });
  defer(() => group[Symbol.asyncDispose]());
  await group.startAll();
  const pids = group.members.map(({ pid }) => pid);
  const env = { ...process.env, WHITEWATER_ENDPOINTS: group.endpoints.join() };
  const snapshot = (...words: string[]) =>
    promisify(execFile)(process.execPath, [program, "snapshot", ...words], { env });
  const rows: Row[] = [];
  async function measure(step: string, work: () => Promise<unknown>): Promise<void> {
    const { cpuSeconds: spent } = await timed(work, () => cpuSeconds(pids));
    const peakMib = Math.max(...pids.map((pid) => memoryBytes(pid, "VmHWM"))) / MIB;
    rows.push([step, fixed(peakMib), fixed(peakMib / quotaMib, 1), fixed(peakMib / limitMib, 2), fixed(spent)]);
    console.error(rows.at(-1)?.join("  "));
  }

  const file = join(tempDir(), "snapshot.db");
  await measure("filled", () => fill(group.members[0]?.etcdAddress ?? "", keys, bytes));
  await measure("saved", () => snapshot("save", file));
  for (let round = 1; round <= restores; round++) {
    await holdLog(group);
    await measure(`restore ${round}`, () => snapshot("restore", file, "--replace", "--no-backup"));
  }
  return [
    `${fixed(keys)} keys with values of ${fixed(bytes)} bytes. Quota: ${quotaMib} MiB. Memory limit: ${limitMib} MiB. Members: ${members}. Peak: of the largest, since its start.`,
    table(HEAD, rows),
  ];
});
