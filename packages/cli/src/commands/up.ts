import type { KubeClient } from "@coracle/kube";
import { applyAll } from "../apply.ts";
import { connect, officialConfig } from "../connect.ts";
import { ensureDaemon } from "../daemon-control.ts";
import { planDeployment, type SystemDeployment } from "../deployment.ts";
import { inspectImages } from "../doctor/cluster-facts.ts";
import { findingsText } from "../doctor/findings-text.ts";
import { lowestPortOf, lowPorts } from "../doctor/low-ports.ts";
import { createMissing } from "../generated-manifests.ts";
import { rememberFolder } from "../known-folders.ts";
import { numberOption } from "../options.ts";
import { runSteps, type Step } from "../progress.ts";
import { withShards } from "../shards.ts";
import { summarize, summaryText } from "../summary.ts";
import { findSystem } from "../systems.ts";
import { waitUntilServing } from "../wait.ts";
import type { CommandContext, OptionValues } from "./types.ts";

/**
 * Starts a system, either on the cluster of `--context` or on the embedded cluster, which is started if necessary. Then
 * shows its status.
 */
export async function up(
  { home, output }: CommandContext,
  [name = ""]: readonly string[],
  options: OptionValues,
): Promise<void> {
  const context = options.context as string | undefined;
  const timeoutMs = numberOption("--timeout", options.timeout, { min: 1, max: 86_400, otherwise: 300 }) * 1000;
  const system = await findSystem(name, options.variant as string | undefined);
  let kube: KubeClient | undefined;
  let deployment: SystemDeployment | undefined;
  let page: string | undefined;
  let lowestPort = 0;
  const startedAt = performance.now();
  const connecting: Step = {
    title: context === undefined ? "Cluster on this machine" : `Cluster of context ${context}`,
    run: async (report) => {
      if (context === undefined) {
        const { url, started, dashboard, ...daemon } = await ensureDaemon(home);
        page = dashboard;
        lowestPort = await lowestPortOf(daemon);
        report(started ? `started at ${url}` : `runs at ${url}`);
      }
      kube = await connect(home, context);
    },
  };
  const steps: Step[] = [
    {
      title: `Apply ${system.name}`,
      run: async (report) => {
        await createMissing(kube as KubeClient, system, { home, context }, report);
        await applyAll(deployment as SystemDeployment, report);
      },
    },
    {
      title: "Wait until it serves",
      run: (report) =>
        waitUntilServing(deployment as SystemDeployment, { timeoutMs, report, isEmbedded: context === undefined }),
    },
  ];
  try {
    await runSteps([connecting]);
    deployment = await withShards(await planDeployment(kube as KubeClient, system));
    const objects = deployment.items.map(({ object }) => object);
    const warnings = context === undefined ? lowPorts(objects, lowestPort) : await inspectImages(deployment);
    if (warnings.length > 0) process.stderr.write(`${findingsText(warnings)}\n`);
    await rememberFolder(home, system);
    await runSteps(steps);
    const summary = await summarize(deployment, { home, context }, () => officialConfig(home, context));
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
    // Pods of manifests without settings are shown by namespace.
    const own = system.service ? encodeURIComponent(system.manifests) : `${summary.namespaces[0] ?? "default"}/`;
    const view = system.folder === undefined ? system.name : own;
    const dashboard = page === undefined ? "" : `\n\nWatch it\n  ${page.replace("#", `?view=${view}#`)}`;
    output.result(summary, () => `\n${summaryText(summary)}${dashboard}\n\nUp after ${seconds} s.`);
  } finally {
    kube?.close();
  }
}
