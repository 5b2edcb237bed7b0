/** Runs a drill like that of a failure's folder, with fewer parts, on a cluster of its own. */
import { randomBytes } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { quoted } from "@coracle/base/quote";
import type { DrillReport, Setup } from "@coracle/drill";
import type { System } from "../deployment/systems.ts";
import { usageError } from "../errors.ts";
import type { Home } from "../home.ts";
import { type Manifest, readManifests } from "../objects/manifests.ts";
import { type FailureFolder, flagsOf, MANIFESTS, writeJson } from "./folder.ts";
import { whyShared } from "./manifests.ts";
import { ScratchCluster } from "./scratch-cluster.ts";
import { withNewSecrets } from "./secrets.ts";

export interface Rerun {
  readonly home: Home;
  readonly failure: FailureFolder;
  readonly system: System;
  readonly objects: readonly Manifest[];
}

/** A report, with the folder of its failure, which exists until `use` ends. Or why there is none. */
export type RerunResult =
  | { readonly report: DrillReport & { readonly failureFolder?: string } }
  | { readonly problem: string };

/** Rejects with CliError if a run could reach the data of the user's own service. */
export async function objectsToRun({ dir }: FailureFolder, manifests = join(dir, MANIFESTS)): Promise<Manifest[]> {
  const objects = await readManifests(manifests);
  const reason = whyShared(objects);
  if (reason === undefined) return withNewSecrets(objects, () => randomBytes(16).toString("hex"));
  throw usageError(
    `Nothing was run: ${reason}, so the runs would share it with each other and with your service. Give manifests without that: --manifests PATH`,
  );
}

/** The command that a user would type for it. */
export function commandOf(failure: FailureFolder, setup: Setup): string {
  return ["coracle", "drill", failure.record.target, ...flagsOf(failure, setup)].map(quoted).join(" ");
}

/** Rejects if `signal` aborts. The cluster is gone by then. */
export async function rerun<T>(
  { home, failure, system, objects }: Rerun,
  setup: Setup,
  { signal, log }: { readonly signal: AbortSignal; log(line: string): void },
  use: (result: RerunResult) => Promise<T>,
): Promise<T> {
  await using cluster = await ScratchCluster.create(home);
  const { builtIn } = failure.record;
  // The report is named after this folder.
  const folder = join(cluster.home.dir, "service", basename(failure.report.system).replaceAll(/[^\w-]/g, "_"));
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, "objects.json"), JSON.stringify({ apiVersion: "v1", kind: "List", items: objects }));
  const up = await cluster.run(["up", folder], signal, () => log("starting a new cluster"));
  if (up.code !== 0) return await use({ problem: `The service did not start:\n${up.stderr}` });
  if (!builtIn) await writeJson(join(folder, "package.json"), { coracle: { ...system.service, drill: system.drill } });
  const release = builtIn?.release === undefined ? [] : [`--release=${builtIn.release}`];
  const target = builtIn ? [builtIn.name, `--namespace=${builtIn.namespace}`, ...release] : [folder];
  // What the drill says of its volumes and of Ctrl-C does not apply here.
  const progress = (line: string): void => void (/volumes/.test(line) || log(line));
  const args = ["drill", ...target, ...flagsOf(failure, setup), "--json"];
  const { stdout, stderr } = await cluster.run(args, signal, progress);
  return await use(
    stdout.startsWith("{") ? { report: JSON.parse(stdout) } : { problem: `The drill did not run:\n${stderr}` },
  );
}
