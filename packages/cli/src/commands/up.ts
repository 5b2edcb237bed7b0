import { applyAll } from "../apply.ts";
import { connect } from "../connect.ts";
import { ensureDaemon } from "../daemon-control.ts";
import { planDeployment } from "../deployment.ts";
import { inspectCapacity, inspectImages } from "../doctor/cluster-facts.ts";
import { findingsText } from "../doctor/findings-text.ts";
import { lowestPortOf, lowPorts } from "../doctor/low-ports.ts";
import { createMissing } from "../generated-manifests.ts";
import { rememberFolder } from "../known-folders.ts";
import { timeoutOption } from "../options.ts";
import { runStep } from "../progress.ts";
import { withShards } from "../shards.ts";
import { summarize, summaryText } from "../summary.ts";
import { findSystem } from "../systems.ts";
import { waitUntilServing } from "../wait.ts";
import type { CommandContext } from "./types.ts";

/**
 * Starts a system, either on the cluster of `--context` or on the embedded cluster, which is started if necessary. Then
 * shows its status.
 */
export async function up(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const { home, context, options, output } = call;
  const timeoutMs = timeoutOption(options.timeout, 300);
  const system = await findSystem(name, options.variant as string | undefined);
  const startedAt = performance.now();
  const isEmbedded = context === undefined;
  const title = isEmbedded ? "Cluster on this machine" : `Cluster of context ${context}`;
  const { client, daemon } = await runStep(title, async (report) => {
    const daemon = isEmbedded ? await ensureDaemon(home) : undefined;
    if (daemon) report(`${daemon.started ? "started" : "runs"} at ${daemon.url}`);
    return { daemon, client: await connect(call) };
  });
  using kube = client;
  const deployment = await withShards(await planDeployment(kube, system));
  const objects = deployment.items.map(({ object }) => object);
  const warnings = [
    ...(daemon ? lowPorts(objects, await lowestPortOf(daemon)) : await inspectImages(deployment)),
    ...(await inspectCapacity(deployment)),
  ];
  if (warnings.length > 0) process.stderr.write(`${findingsText(warnings)}\n`);
  await rememberFolder(home, system);
  await runStep(`Apply ${system.name}`, async (report) => {
    await createMissing(deployment, call, report);
    await applyAll(deployment, report);
  });
  const summary = await runStep("Wait until it serves", (report) =>
    waitUntilServing(deployment, () => summarize(deployment, call), { timeoutMs, report, isEmbedded }),
  );
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  // Pods of manifests without settings are shown by namespace.
  const folderView = system.service ? encodeURIComponent(system.manifests) : `${summary.namespaces[0] ?? "default"}/`;
  const view = system.folder === undefined ? system.name : folderView;
  const dashboardUrl = daemon?.dashboard;
  const dashboard = dashboardUrl === undefined ? "" : `\n\nWatch it\n  ${dashboardUrl.replace("#", `?view=${view}#`)}`;
  output.result(summary, () => `\n${summaryText(summary)}${dashboard}\n\nUp after ${seconds} s.`);
}
