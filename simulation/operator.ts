/** The operator: starts the cluster, plays the steps of the benchmark `lifetime` on it, and prints their outcome as JSON. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { clusterIn } from "../bench/lifetime/cluster.ts";
import type { Outcome } from "../bench/lifetime/steps/page.ts";
import { type PlayOptions, playOn } from "../bench/lifetime/steps/play.ts";
import { formatSequence } from "../bench/lifetime/steps/sequence.ts";
import { swarmWeightOf } from "../bench/lifetime/steps/swarm.ts";
import { STEPS } from "../bench/lifetime/steps/table.ts";
import { kernel } from "./kernel.ts";

export interface Order {
  readonly system: string;
  readonly seed: number;
  readonly steps: number;
  readonly play: string;
}

export interface Result extends Pick<Outcome, "faults" | "spared"> {
  readonly played: readonly string[];
  /** Of all steps that a seed may draw. */
  readonly names: readonly string[];
}

const HOME = "/home";
const BUCKET_SHARE = 0.8;
Object.assign(process.env, { AWS_ACCESS_KEY_ID: "operator", AWS_SECRET_ACCESS_KEY: "simulated" });
const { system, ...order } = JSON.parse(process.argv[2] ?? "") as Order;

const startCluster: PlayOptions["startCluster"] = async (options) => {
  const host = kernel.machine.network.addHost("cluster", "127.10.0.1");
  const daemon = spawn("cluster", [], { env: { CORACLE_HOME: HOME }, host } as object);
  daemon.stderr.on("data", (chunk) => kernel.record("cluster", String(chunk).trimEnd()));
  daemon.on("exit", () => {
    console.error("The cluster has ended.");
    process.exit(1);
  });
  await once(daemon.stdout, "data");
  return clusterIn(HOME, "/coracle", daemon.pid as number, options);
};

const options = { checkout: "/coracle", timeoutMs: 180_000, signal: new AbortController().signal };
const outcome = await playOn(system, {
  ...order,
  ...options,
  startCluster,
  record: kernel.record,
  bucket: kernel.machine.random.chance(BUCKET_SHARE) ? "s3://backups/coracle" : undefined,
  isSwarm: true,
  endsAtFault: true,
});
const result: Result = {
  faults: outcome.faults,
  spared: outcome.spared,
  played: outcome.played.map((step) => formatSequence([step])),
  names: Object.entries(STEPS).flatMap(([name, step]) => (swarmWeightOf(step) > 0 ? name : [])),
};
console.log(JSON.stringify(result));
process.exit(0);
