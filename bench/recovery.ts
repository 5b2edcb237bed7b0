/**
 * What it costs to back up and recover a store of ordinary small keys: kvstore from its manifests on the embedded
 * cluster, by the commands of its runbook, beside Valkey (`VALKEY=`) and Kvrocks (`KVROCKS=`).
 *
 *     npm run bench -- recovery [--keys 1000000] [--checkout DIR] [--without Kvrocks]
 *
 * Each step runs once. It needs about 4 GB of free disk for each million keys.
 */
import { join, resolve } from "node:path";
import { root } from "@coracle/testing";
import { tempDir, withCleanup } from "./harness/cleanup.ts";
import { parseOptions } from "./harness/options.ts";
import { benchmark, fixed, mib, table, times } from "./harness/report.ts";
import { kvrocksVersion, valkeyVersion } from "./kvstore/systems.ts";
import { STEPS, type Step } from "./recovery/data.ts";
import { measureKvstore } from "./recovery/kvstore.ts";
import { measureKvrocks, measureValkey, type PeerCosts } from "./recovery/peers.ts";

const DEFAULT_KEYS = 1_000_000;
const { keys, checkout, without } = parseOptions({ keys: DEFAULT_KEYS, checkout: root, without: "" });
const hasKvrocks = without !== "Kvrocks";
const cell = (seconds?: number) => (seconds === undefined ? "" : fixed(seconds, 1));

await benchmark(
  async () => {
    const dump = join(tempDir(), "dump.rdb");
    const valkey = await withCleanup(() => measureValkey(keys, dump));
    const kvrocks: PeerCosts = hasKvrocks ? await withCleanup(() => measureKvrocks(keys)) : {};
    console.error({ valkey, kvrocks });
    const { costs, idleCores } = await measureKvstore(resolve(checkout), keys, dump);
    const rows = (Object.keys(STEPS) as Step[]).map((step) => {
      const { seconds, cpuSeconds, netCpuSeconds, peakBytes } = costs[step];
      const ratio = valkey[step] ? times(netCpuSeconds / valkey[step]) : "";
      const cpu = [cpuSeconds, netCpuSeconds, valkey[step], kvrocks[step]].map(cell);
      return [STEPS[step], ...cpu, ratio, cell(seconds), mib(peakBytes)];
    });
    return [
      `${fixed(keys)} keys with random names. Nine in ten are JSON strings of 190 bytes, two thirds of them with a TTL; the rest are small hashes. ` +
        "Ten sorted sets and a stream come on top. The data is checked after each restore.",
      table(
        ["CPU seconds", "kvstore", "less idle", "Valkey", "Kvrocks", "to Valkey", "kvstore's seconds", "peak memory"],
        rows,
      ),
      "kvstore's CPU time is that of the three members, the backup agent, the cluster and the command, until all are quiet again: " +
        `so a restore includes the new store's first base backup. "Less idle" takes off the ${fixed(idleCores, 2)} cores that they use when nothing happens, and gives the ratio. ` +
        "The seconds are those of the command. The memory is that of the largest process, without mapped files. The archive is an encrypted folder.",
      "Valkey: three servers load the dump (restore and import), SAVE, and a full sync. " +
        "Kvrocks: three servers start on copies of a checkpoint, BGSAVE with a copy of its files, and a full sync. Neither encrypts.",
      [valkeyVersion(), ...(hasKvrocks ? [kvrocksVersion()] : [])].join("; "),
    ];
  },
  keys === DEFAULT_KEYS ? "" : `-${keys}`,
);
