import { readLines } from "@coracle/base/lines";
import { writeErr, writeValue } from "@coracle/base/terminal";
import { type KubeClient, type LogOptions, mainContainerName } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { connect } from "../connection/connect.ts";
import { podsOf } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import { CliError } from "../errors.ts";
import { numberOption } from "../terminal/options.ts";
import { systemOf } from "./system-options.ts";
import type { CommandContext } from "./types.ts";

/**
 * Prints the logs of all pods of a system. Each line begins with the name of its pod. With `--follow`, continues until
 * interrupted.
 */
export async function logs(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const { options } = call;
  const tailLines = numberOption("--tail", options.tail, { min: 0, max: 1_000_000, otherwise: 50 });
  using kube = await connect(call);
  const system = await systemOf(call, name);
  const pods = await podsOf(await findDeployment(kube, system, { prefersUp: true }));
  if (pods.length === 0) throw new CliError(`${name} has no pods. Bring it up: coracle up ${name}`);
  const width = Math.max(...pods.map(({ metadata }) => metadata?.name?.length ?? 0));
  await Promise.all(pods.map((pod) => printLog(kube, pod, width, { follow: options.follow === true, tailLines })));
}

async function printLog(kube: KubeClient, pod: Pod, width: number, options: LogOptions): Promise<void> {
  const { name = "", namespace = "" } = pod.metadata ?? {};
  const prefix = `${name.padEnd(width)}  `;
  try {
    const log = await kube.logs(name, { namespace, container: mainContainerName(pod), ...options });
    for await (const line of readLines(log, { includeUnfinished: true })) writeValue(`${prefix}${line}\n`);
  } catch (error) {
    writeErr(`${prefix}(no log: ${(error as Error).message})\n`);
  }
}
