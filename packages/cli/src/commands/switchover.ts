import { oneLineEach } from "@coracle/base/quote";
import { connect, officialConfig } from "../connection/connect.ts";
import { execInPod } from "../connection/pod-streams.ts";
import { leaderPod } from "../deployment/leader-pod.ts";
import { findSystem } from "../deployment/systems.ts";
import { CliError, usageError } from "../errors.ts";
import { refuseMismatch } from "../namespaces/choose.ts";
import type { CommandContext } from "./types.ts";

/**
 * `coracle switchover`: changes the leader by running the system's own command in the leader's pod. This works on every
 * cluster, and the password is available there.
 */
export async function switchover(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const { options, output } = call;
  const system = await findSystem(name);
  const { role, switchover: command } = system;
  if (!role || !command) throw new CliError(`${name} has no switchover (coracle.switchover in its package.json).`);
  if (options.shard !== undefined && !system.shards) throw usageError(`${name} has no shards.`);
  using kube = await connect(call);
  const leader = await leaderPod(kube, system, call);
  refuseMismatch(kube, system, leader.namespace);
  const to = typeof options.to === "string" ? ["--to", options.to] : [];
  const shard = typeof options.shard === "string" ? ["--shard", options.shard] : [];
  const config = await officialConfig(call);
  const result = await execInPod(config, { ...leader, command: [...command, "--json", ...to, ...shard] });
  if (result.code !== 0) throw new CliError(result.output.trim());
  const outcome = oneLineEach(JSON.parse(result.output)) as Outcome;
  output.result(outcome, () => outcomeText(outcome));
}

/** The output of every system's switchover command. */
interface Outcome {
  readonly from: string;
  readonly to: string;
  /** The longest time without an acknowledged write. */
  readonly pauseMs: number;
}

const outcomeText = ({ from, to, pauseMs }: Outcome): string =>
  from === to ? `${to} leads already.` : `${to} leads in place of ${from}; writes paused for ${pauseMs} ms.`;
