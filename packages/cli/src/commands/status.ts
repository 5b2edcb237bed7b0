import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { KubeClient } from "@coracle/kube";
import { isKubeError } from "@coracle/kube";
import { connect, officialConfig } from "../connect.ts";
import { faults, reportOf } from "../faults.ts";
import { findDeployment } from "../find-deployment.ts";
import { type Place, sameCluster } from "../hints.ts";
import { workspaceRoot } from "../home.ts";
import { type Summary, summarize, summaryText } from "../summary.ts";
import { findSystem } from "../systems.ts";
import type { CommandContext, OptionValues } from "./types.ts";

const pauseMs = 2_000;
/** Moves to the top of the terminal and clears it. */
const clear = "\u001b[H\u001b[J";

/** Shows one system, or every system that has pods on the cluster. With `--watch`, again and again until Ctrl-C. */
export async function status(
  { home, output }: CommandContext,
  [name]: readonly string[],
  options: OptionValues,
): Promise<void> {
  const context = options.context as string | undefined;
  const isWatching = options.watch === true;
  const kube = await connect(home, context);
  try {
    do {
      const names = name === undefined ? await readdir(join(workspaceRoot, "systems")) : [name];
      const summaries = (await Promise.all(names.map((each) => summaryOf(kube, each, { home, context })))).filter(
        (summary): summary is Summary => summary !== undefined && (name !== undefined || summary.pods.length > 0),
      );
      const inForce = isWatching && context === undefined ? await faultsInForce(kube) : "";
      const start = isWatching && process.stdout.isTTY ? clear : "";
      output.result(
        name === undefined ? summaries : summaries[0],
        () => `${start}${text(summaries, name, sameCluster(context))}${inForce}`,
      );
      if (isWatching) await delay(pauseMs);
    } while (isWatching);
  } finally {
    kube.close();
  }
}

async function faultsInForce(kube: KubeClient): Promise<string> {
  const reports = (await kube.list(faults)).items.map(reportOf).filter(({ status: now }) => now?.phase === "Active");
  const lines = reports.map(({ id, status: now }) => `  ${id}: ${now?.affected?.join(", ") || "everybody"}`);
  return lines.length === 0 ? "" : `\n\nFaults in force\n${lines.join("\n")}`;
}

async function summaryOf(kube: KubeClient, name: string, place: Place): Promise<Summary | undefined> {
  try {
    const deployment = await findDeployment(kube, await findSystem(name));
    return await summarize(deployment, place, () => officialConfig(place.home, place.context));
  } catch (error) {
    if (isKubeError(error, "not-found")) return undefined;
    throw error;
  }
}

function text(summaries: readonly Summary[], name: string | undefined, cluster: string): string {
  if (summaries.some(({ pods }) => pods.length > 0)) return summaries.map(summaryText).join("\n\n");
  return name === undefined
    ? `No system is up. Bring one up: coracle up kvstore${cluster}`
    : `${name} is not up. Bring it up: coracle up ${name}${cluster}`;
}
