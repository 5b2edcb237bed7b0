/** `audit` and `transfer` run the system's own commands in a pod, from where both chains can be reached. */
import { PassThrough } from "node:stream";
import { type AuditReport, auditText, type Transfer, transferText } from "@coracle/bridge";
import { connect, officialConfig } from "../connect.ts";
import { CliError } from "../errors.ts";
import { leaderPod } from "../leader-pod.ts";
import { pipeInPod } from "../pod-streams.ts";
import { type BridgeRule, findSystem } from "../systems.ts";
import type { CommandContext, OptionValues } from "./types.ts";

/** The exit code of an audit that could not be made. 1 means that it has found a difference. */
const NOT_READ = 3;

export async function audit(call: CommandContext, [name = ""]: readonly string[], options: OptionValues) {
  const report = await askBridge<AuditReport>(call, name, options, (rule) => rule.audit).catch((error: Error) => {
    const isUsage = error instanceof CliError && error.exitCode === 2;
    throw isUsage ? error : Object.assign(error, { exitCode: NOT_READ });
  });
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
  const { bridge } = system;
  if (!bridge) throw new CliError(`${name} has no bridge. mezo and mojave have one.`, { exitCode: 2 });
  const kube = await connect(home, context);
  try {
    const leader = await leaderPod(kube, system, { home, context }, bridge.container);
    const config = await officialConfig(home, context);
    const chunks: Buffer[] = [];
    const output = new PassThrough().on("data", (chunk: Buffer) => chunks.push(chunk));
    const command = [...commandOf(bridge), "--json"];
    const result = await pipeInPod(config, { ...leader, command, output });
    // An audit that finds a difference prints its report and fails, so the exit code does not tell if there is one.
    try {
      return JSON.parse(Buffer.concat(chunks).toString()) as Answer;
    } catch {
      throw new CliError(
        result.output.trim() || `${command.join(" ")} ended with ${result.code} in ${leader.pod}, without an answer.`,
      );
    }
  } finally {
    kube.close();
  }
}
