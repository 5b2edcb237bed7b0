/** `audit` and `transfer` run the system's own commands in a pod, from where both chains can be reached. */
import { PassThrough } from "node:stream";
import { type AuditReport, auditText, type Transfer, transferText } from "@coracle/bridge";
import { isPodReady } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { connect, officialConfig } from "../connect.ts";
import { CliError } from "../errors.ts";
import { findDeployment } from "../find-deployment.ts";
import { sameCluster } from "../hints.ts";
import { pipeInPod } from "../pod-streams.ts";
import { isLeader, rolesOf } from "../roles.ts";
import { type BridgeRule, findSystem } from "../systems.ts";
import { podsOf } from "../wait.ts";
import type { CommandContext, OptionValues } from "./types.ts";

export async function audit(call: CommandContext, [name = ""]: readonly string[], options: OptionValues) {
  const report = await askBridge<AuditReport>(call, name, options, (rule) => rule.audit);
  call.output.result(report, () => auditText(report));
  if (!report.isClean) process.exitCode = 1;
}

export async function transfer(call: CommandContext, [name = "", id = ""]: readonly string[], options: OptionValues) {
  const found = await askBridge<Transfer[]>(call, name, options, (rule) => [...rule.transfer, id]);
  if (found.length === 0)
    throw new CliError(
      `${name}'s bridge knows no transfer ${id}. A new one appears once its transaction is in a block.`,
    );
  call.output.result(found, () => found.map(transferText).join("\n\n"));
}

async function askBridge<Answer>(
  { home }: CommandContext,
  name: string,
  options: OptionValues,
  commandOf: (rule: BridgeRule) => readonly string[],
): Promise<Answer> {
  const context = options.context as string | undefined;
  const system = await findSystem(name);
  const { bridge, role } = system;
  if (!bridge) throw new CliError(`${name} has no bridge. mezo and mojave have one.`, { exitCode: 2 });
  const kube = await connect(home, context);
  try {
    const pods = await podsOf(await findDeployment(kube, system));
    const config = await officialConfig(home, context);
    const roles = await rolesOf(role, pods, async () => config);
    const containerOf = ({ spec }: Pod) =>
      spec?.containers.find((each) => bridge.container === undefined || each.name === bridge.container)?.name;
    const chosen = pods
      .filter((pod) => isPodReady(pod) && containerOf(pod))
      .find(({ metadata }) => !role || isLeader(role, roles.get(metadata?.name ?? "")));
    if (!chosen)
      throw new CliError(
        `${name} has no pod that could answer now. See: coracle status ${name}${sameCluster(context)}`,
      );
    const { name: pod = "", namespace = "" } = chosen.metadata ?? {};
    const chunks: Buffer[] = [];
    const output = new PassThrough().on("data", (chunk: Buffer) => chunks.push(chunk));
    const command = [...commandOf(bridge), "--json"];
    const result = await pipeInPod(config, { namespace, pod, container: containerOf(chosen) ?? "", command, output });
    // An audit that finds a difference prints its report and fails, so the exit code does not tell if there is one.
    try {
      return JSON.parse(Buffer.concat(chunks).toString()) as Answer;
    } catch {
      throw new CliError(
        result.output.trim() || `${command.join(" ")} ended with ${result.code} in ${pod}, without an answer.`,
      );
    }
  } finally {
    kube.close();
  }
}
