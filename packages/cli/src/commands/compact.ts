/** `coracle compact`: returns the free space in the members' data files to their disks. */
import { formatBytes, messageOf } from "@coracle/base";
import type { CompactionOutcome } from "@coracle/base/integrity";
import { type KubeClient, nameOf } from "@coracle/kube";
import { compactMember } from "../connection/compaction.ts";
import { connect, type OfficialConfig, officialConfig } from "../connection/connect.ts";
import { type DataPod, dataPodsOf } from "../connection/data-pods.ts";
import { openMemberPort } from "../connection/member-port.ts";
import { isPodRemoved } from "../connection/removed-pods.ts";
import { podsOf } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import { findSystem } from "../deployment/systems.ts";
import { asFailure, CliError, usageError } from "../errors.ts";
import { targetFlags } from "../hints.ts";
import { table } from "../terminal/format-table.ts";
import { timeoutOption } from "../terminal/options.ts";
import { runStep, throttled } from "../terminal/progress.ts";
import type { CommandContext } from "./types.ts";

type MemberOutcome = CompactionOutcome & { readonly name: string };

export async function compact(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const timeoutMs = timeoutOption(call.options.timeout, 600);
  const system = await findSystem(name);
  const { compact: rule = { refusal: `${name} has no compaction (coracle.compact in its package.json).` } } = system;
  if ("refusal" in rule) throw usageError(rule.refusal);
  using kube = await connect(call).catch(asFailure);
  const pods = dataPodsOf(rule, await podsOf(await findDeployment(kube, system).catch(asFailure)));
  if (pods.length === 0)
    throw new CliError(`No pod holds data. Bring the system up: coracle up ${name}${targetFlags(call)}`);
  const config = await officialConfig(call);
  const members: MemberOutcome[] = [];
  // One at a time, since members may share a disk, or its bandwidth.
  for (const pod of pods) members.push({ name: nameOf(pod.pod), ...(await compactPod(kube, config, pod, timeoutMs)) });
  call.output.result({ system: name, members }, () => compactionText(members));
  if (members.some((member) => "failure" in member)) process.exitCode = 1;
}

const compactPod = (kube: KubeClient, config: OfficialConfig, pod: DataPod, timeoutMs: number) =>
  runStep(`Compact ${nameOf(pod.pod)}`, async (report): Promise<CompactionOutcome> => {
    const port = await openMemberPort(config, pod, "compaction").catch(messageOf);
    if (typeof port === "string") return { failure: `It could not be reached: ${port}` };
    const isRemoved = () => isPodRemoved(kube, nameOf(pod.pod), pod.pod.metadata?.namespace ?? "");
    return compactMember(port, { timeoutMs, onProgress: throttled(report), isRemoved }).finally(port.close);
  });

export function compactionText(members: readonly MemberOutcome[]): string {
  const done = members.filter((member) => "afterBytes" in member);
  const rows = done.map(({ name, beforeBytes, afterBytes, durationMs }) => [
    name,
    formatBytes(beforeBytes),
    formatBytes(afterBytes),
    `${(durationMs / 1000).toFixed(1)} s`,
  ]);
  const returned = done.reduce((sum, { beforeBytes, afterBytes }) => sum + beforeBytes - afterBytes, 0);
  const summary = `Compacted ${done.length} of ${members.length} members, which returned ${formatBytes(Math.max(0, returned))}.`;
  return [
    ...(done.length > 0 ? [table([["POD", "BEFORE", "AFTER", "TOOK"], ...rows]), ""] : []),
    summary,
    ...members.flatMap((member) => ("failure" in member ? `  ${member.name}: ${member.failure}` : [])),
  ].join("\n");
}
