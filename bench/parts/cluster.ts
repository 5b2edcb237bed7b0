/** Starts a separate cluster for a benchmark, with a new home folder and the same daemon as `coracle cluster start`. */

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { root } from "@coracle/testing";
import { tempDir } from "../harness/cleanup.ts";
import { nextMessage, processTree, startProcess } from "../harness/processes.ts";

export type BenchCluster = Awaited<ReturnType<typeof startBenchCluster>>;

export async function startBenchCluster(options: { readonly nodes?: number } = { nodes: 1 }) {
  const home = tempDir();
  const env = { ...process.env, CORACLE_HOME: home, KUBECONFIG: join(home, "kubeconfig") };
  const startedAt = performance.now();
  const daemon = startProcess(process.execPath, [join(root, "packages/cli/dist/daemon.js"), JSON.stringify(options)], {
    env,
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  await nextMessage(daemon);
  const startMs = performance.now() - startedAt;
  const kubeconfig = readFileSync(env.KUBECONFIG, "utf8");
  const field = (name: string): string => new RegExp(`${name}: "?([^"\\s]+)`).exec(kubeconfig)?.[1] ?? "";
  const run = async (file: string, ...args: string[]) => (await promisify(execFile)(file, args, { env })).stdout;
  return {
    pid: daemon.pid ?? 0,
    url: field("server"),
    token: field("token"),
    /** The API server's own certificate and key, so that a control can use the same TLS settings. */
    pkiDir: join(home, "cluster", "pki"),
    /** From the start of the process until it reported that it was ready. */
    startMs,
    coracle: (...args: string[]) => run(process.execPath, join(root, "packages/cli/dist/main.js"), ...args),
    kubectl: (...args: string[]) => run("kubectl", ...args),
  };
}

/** The ids of the Node.js processes in the cluster's pods whose arguments are the wanted ones. */
export function podProcesses({ pid }: BenchCluster, isWanted: (args: readonly string[]) => boolean): number[] {
  return processTree(pid).filter((each) => {
    try {
      const [file = "", ...args] = readFileSync(`/proc/${each}/cmdline`, "utf8").split("\0");
      return file.endsWith("node") && isWanted(args);
    } catch {
      // The process has ended.
      return false;
    }
  });
}
