/** kvstore's side: each step is the command that an operator runs. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { tempDir } from "../harness/cleanup.ts";
import { ownCpuSeconds, timed } from "../harness/measure.ts";
import { processTree, trackMemory } from "../harness/processes.ts";
import { serviceAddress, settle, startCluster, waitFor } from "../lifetime/cluster.ts";
import { checkSample, connectTo, EXTRA_KEYS, type Step } from "./data.ts";
import { coresInUse, untilQuiet } from "./quiet.ts";

export interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  /** Without what the idle cluster would have taken meanwhile. */
  readonly netCpuSeconds: number;
  readonly peakBytes: number;
}

const LEASE = { name: "kvstore-leader", statefulSet: "kvstore" };
const PODS = ["kvstore-0", "kvstore-1", "kvstore-2"];
const IDLE_WINDOW_MS = 10_000;
const MEMORY_EVERY_MS = 500;

export async function measureKvstore(checkout: string, keys: number, dump: string) {
  const cluster = await startCluster({
    checkout,
    namespace: "kvstore",
    timeoutMs: 600_000,
    signal: new AbortController().signal,
  });
  const coracle = async (verb: string, ...args: string[]) => {
    const command = cluster.coracle(verb, "kvstore", ...args);
    return command.done.finally(() => console.error(command.output()));
  };
  const kubectl = (...args: string[]) =>
    promisify(execFile)("kubectl", ["--kubeconfig", join(cluster.home, "kubeconfig"), "-n", "kvstore", ...args]);
  const pids = () => [cluster.pid, process.pid].flatMap(processTree).filter((pid) => pid !== process.pid);
  const readCpu = () => cluster.cpuSeconds() - ownCpuSeconds();
  await coracle("up");
  await settle(cluster, LEASE);
  await untilQuiet(readCpu, 0.1);
  const idleCores = await coresInUse(readCpu, IDLE_WINDOW_MS);
  const host = await serviceAddress(cluster, "kvstore-master");

  async function measure(work: () => Promise<unknown>): Promise<Cost> {
    await untilQuiet(readCpu, idleCores);
    using memory = trackMemory(pids, MEMORY_EVERY_MS);
    const { cpuSeconds, seconds, result } = await timed(async () => {
      const command = await timed(work);
      await untilQuiet(readCpu, idleCores);
      return command.seconds;
    }, readCpu);
    const cost = {
      seconds: result,
      cpuSeconds,
      netCpuSeconds: cpuSeconds - idleCores * seconds,
      peakBytes: memory.peakBytes(),
    };
    console.error(cost);
    await settle(cluster, LEASE);
    await using client = await connectTo(5555, host);
    if ((await client.call("DBSIZE")) !== keys + EXTRA_KEYS) throw new RangeError("The store has other keys.");
    await checkSample(client, keys);
    return cost;
  }

  const imported = await measure(
    () => cluster.run("systems/kvstore/bin/kvstore.js", "restore", dump, "--host", host).done,
  );
  const verify = await measure(() => coracle("verify", "--timeout", "1h"));
  const disk = await measure(() => coracle("replace-disk", "kvstore-2", "--yes", "--timeout", "1h"));

  const key = ["--backup-key", join(tempDir(), "backup.key")];
  await coracle("up", "--backup-to", tempDir(), ...key, "--timeout", "1h");
  const backup = await measure(() =>
    kubectl("exec", "deployment/kvstore-backup-agent", "--", "kvstore", "backups", "now"),
  );

  await kubectl("scale", "statefulset/kvstore", "--replicas=0");
  await kubectl("delete", "pvc", ...PODS.map((pod) => `data-${pod}`));
  await kubectl("scale", "statefulset/kvstore", `--replicas=${PODS.length}`);
  await waitFor(cluster, "the loss to show", async () => {
    const status = cluster.coracle("status", "kvstore");
    await status.done.catch(() => {});
    return status.output().includes("Data is missing");
  });
  const restore = await measure(() => coracle("restore", "--from", "agent", ...key, "--yes"));

  const costs: Record<Step, Cost> = { import: imported, verify, disk, backup, restore };
  return { costs, idleCores };
}
