/** Reports what will not work here before anything is applied, and what to change. */

import type { Service } from "kubernetes-types/core/v1.js";
import { connect } from "../connect.ts";
import { runningDaemon } from "../daemon-record.ts";
import { inspectCluster } from "../doctor/cluster-facts.ts";
import { clusterRules } from "../doctor/cluster-rules.ts";
import { findingsText } from "../doctor/findings-text.ts";
import { lowestPortOf, lowPorts } from "../doctor/low-ports.ts";
import { inspectMachine } from "../doctor/machine-facts.ts";
import { machineRules } from "../doctor/machine-rules.ts";
import type { Finding, Rule } from "../doctor/types.ts";
import { kubectlCommand } from "../hints.ts";
import { type Manifest, readManifests } from "../manifests.ts";
import { findSystem, systemNames } from "../systems.ts";
import type { CommandContext, OptionValues } from "./types.ts";

/** Sets the exit code to 1 if something will not work. */
export async function doctor(
  { home, output }: CommandContext,
  [name]: readonly string[],
  options: OptionValues,
): Promise<void> {
  const context = options.context as string | undefined;
  const systems = await Promise.all(
    (name === undefined ? await systemNames() : [name]).map((each) => findSystem(each)),
  );
  const running = context === undefined ? await runningDaemon(home) : undefined;
  const objects = (await Promise.all(systems.map(({ manifests }) => readManifests(manifests)))).flat();
  const findings: Finding[] = [];
  if (context === undefined) {
    const machine = await inspectMachine(home, running ? [] : shownPorts(objects), running);
    const lowestPort = machine.hasLoopbackRange ? await lowestPortOf(running ?? { pid: process.pid }) : 0;
    findings.push(...applyRules(machineRules, machine), ...lowPorts(objects, lowestPort));
  }
  if (context !== undefined || running) {
    const kube = await connect(home, context);
    try {
      findings.push(
        ...applyRules(clusterRules, await inspectCluster(kube, systems, kubectlCommand({ home, context }))),
      );
    } finally {
      kube.close();
    }
  }
  const subject = context === undefined ? "this machine" : `the cluster of context ${context}`;
  output.result({ place: subject, systems: systems.map((system) => system.name), findings }, () =>
    formatFindings(subject, findings),
  );
  if (findings.some(({ level }) => level === "fault")) process.exitCode = 1;
}

export const applyRules = <Facts>(rules: Readonly<Record<string, Rule<Facts>>>, facts: Facts): readonly Finding[] =>
  Object.values(rules)
    .flatMap((rule) => rule(facts))
    .sort((a, b) => Number(b.level === "fault") - Number(a.level === "fault"));

/** The ports of the systems' load balancers. */
function shownPorts(objects: readonly Manifest[]): readonly number[] {
  const services = objects.filter(({ kind }) => kind === "Service") as Service[];
  const balancers = services.filter(({ spec }) => spec?.type === "LoadBalancer");
  return [...new Set(balancers.flatMap(({ spec }) => (spec?.ports ?? []).map(({ port }) => port)))];
}

function formatFindings(subject: string, findings: readonly Finding[]): string {
  if (findings.length === 0) return `Nothing on ${subject} keeps the systems from working.`;
  return findingsText(findings);
}
