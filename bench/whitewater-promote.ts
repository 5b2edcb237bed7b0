/**
 * Promotes a standby of whitewater whose source is gone, and measures the time until it has acknowledged a write.
 *
 *     npm run bench -- whitewater-promote [--keys N] [--quota-mib 512] [--limit-mib 2048] [--bytes 1024] [--members 3]
 *
 * Quota and memory limit default to those of the manifests. Without `--keys`, the store is filled to its quota. The
 * promotion is forced, so the time has no wait for the source's silence in it.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { backupNow, openDestination, promote, startStandby } from "@coracle/backup/archive";
import { eventually, root } from "@coracle/testing";
import { createBackupSystem } from "../systems/whitewater/dist/archive/system.js";
import { requestJson } from "../systems/whitewater/dist/cli/client.js";
import type { LogEnd } from "../systems/whitewater/dist/http/log-messages.js";
import { ProcessGroup } from "../systems/whitewater/dist/testing/process-group.js";
import { defer, tempDir } from "./harness/cleanup.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds, memoryBytes } from "./harness/processes.ts";
import { benchmark, fixed, table } from "./harness/report.ts";
import { fill, keysForQuota } from "./whitewater/fill.ts";
import { programOf } from "./whitewater/servers.ts";

const options = parseOptions({ keys: 0, "quota-mib": 512, "limit-mib": 2048, bytes: 1024, members: 3 });
const { "quota-mib": quotaMib, "limit-mib": limitMib, bytes, members } = options;
const keys = options.keys || keysForQuota(quotaMib, bytes);
const HEAD = ["keys", "promotion s", "CPU s of one member", "peak RSS MiB before", "and after"];
const WAIT_MS = 30 * 60_000;

async function site(size: number, settings: Record<string, string> = {}) {
  const dir = tempDir();
  const secretFile = join(dir, "secret");
  await writeFile(secretFile, "a secret of the members");
  const env = { MEMBERS_SECRET_FILE: secretFile, QUOTA_MIB: String(quotaMib), MEMORY_LIMIT_MIB: String(limitMib) };
  const execArgv = [`--max-old-space-size=${limitMib / 2}`];
  const group = new ProcessGroup({ dir, size, program: programOf(root), execArgv, env: { ...env, ...settings } });
  defer(() => group[Symbol.asyncDispose]());
  for (let n = 0; n < size; n++) await group.start(`w-${n}`);
  const target = { endpoints: group.endpoints, timeoutMs: 60_000, secretFile };
  const end = () => requestJson<LogEnd>(target, { path: "/v1/log/end" });
  await eventually(end, undefined, WAIT_MS);
  return { group, target, end, system: createBackupSystem({ ...env, WHITEWATER_ENDPOINTS: group.endpoints.join() }) };
}

await benchmark(async () => {
  using destination = await openDestination(pathToFileURL(tempDir()).href);
  const archive = { destination, scratch: tempDir() };
  const source = await site(1);
  await fill(source.group.members[0]?.etcdAddress ?? "", keys, bytes);
  await backupNow(source.system, archive);
  await source.group[Symbol.asyncDispose]();

  const { group, target, end, system } = await site(members, { STANDBY: "true" });
  await using standby = await startStandby(system, archive);
  const hasCopies = () => standby.status().members.filter(({ index }) => index !== null).length === members;
  await eventually(hasCopies, Boolean, WAIT_MS);
  const pids = group.members.map(({ pid }) => pid);
  const peakMib = () => fixed(Math.max(...pids.map((pid) => memoryBytes(pid, "VmHWM"))) / 2 ** 20);
  const [peakBefore, cpuBefore, startedAt] = [peakMib(), cpuSeconds(pids), performance.now()];
  await promote(system, { ...archive, recordIn: destination, isForced: true });
  await requestJson(target, { method: "PUT", path: "/v1/kv/first", body: "1" });
  const [seconds, cpu] = [(performance.now() - startedAt) / 1000, (cpuSeconds(pids) - cpuBefore) / members];
  const found = (await end()).keys;
  if (found !== keys + 1) throw new RangeError(`The promoted store has ${found} keys, not ${keys + 1}.`);
  return [
    `Values of ${fixed(bytes)} bytes. Quota: ${quotaMib} MiB. Memory limit: ${limitMib} MiB. Members: ${members}.`,
    table(HEAD, [[fixed(keys), fixed(seconds, 1), fixed(cpu, 1), peakBefore, peakMib()]]),
  ];
});
