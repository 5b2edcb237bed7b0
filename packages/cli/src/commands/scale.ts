import { writeErr } from "@coracle/base/terminal";
import { isDrillError, waitUntilNone } from "@coracle/drill";
import { ShardsError, scaleShards } from "@coracle/kube/shards";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { letArchiveCatchUp } from "../backups/catch-up.ts";
import { connect } from "../connection/connect.ts";
import { getCurrent, ofKind, podsOf } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import { findSystem } from "../deployment/systems.ts";
import { CliError, usageError } from "../errors.ts";
import { targetFlags } from "../hints.ts";
import { scaleWarning } from "../scale-warning.ts";
import { shardsState } from "../shards.ts";
import { numberOption, timeoutOption } from "../terminal/options.ts";
import { runStep } from "../terminal/progress.ts";
import type { CommandContext } from "./types.ts";

const POLL_MS = 500;

/** Changes the number of shards, and waits until the slots have moved. The members go on if this is interrupted. */
export async function scale(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const { options, output } = call;
  const system = await findSystem(name);
  const rule = system.shards;
  if (!rule) throw usageError(`${name} has no shards. To change its replicas, use kubectl scale.`);
  if (options.shards === undefined) throw usageError("Say how many shards: --shards 2");
  const shards = numberOption("--shards", options.shards, { min: 1, max: rule.maxShards, otherwise: 0 });
  const members = numberOption("--members", options.members, { min: 1, max: rule.maxMembersPerShard, otherwise: 0 });
  const timeoutMs = timeoutOption(options.timeout, 3600);
  using kube = await connect(call);
  try {
    const deployment = await findDeployment(kube, system, { isDestructive: true });
    const [set] = ofKind(deployment, "StatefulSet");
    if (!set || (await podsOf(deployment)).length === 0)
      throw new CliError(`${name} is not up. Bring it up: coracle up ${name}${targetFlags(call)}`);
    const { namespace, object } = set;
    const target = { kube, namespace, statefulSet: object.metadata.name, pods: () => podsOf(deployment) };
    const request = {
      shards,
      membersPerShard: members || undefined,
      statefulSetPerShard: options.statefulsetPerShard === true || undefined,
    };
    const warning = scaleWarning((await getCurrent<StatefulSet>(deployment, set)).metadata ?? {}, request);
    if (warning) writeErr(`${warning}\n`);
    const title = `Scale ${name} in namespace ${namespace} to ${shards} shard${shards > 1 ? "s" : ""}`;
    const report = await runStep(title, (log) =>
      scaleShards(
        { ...target, wait: waitAndLog(timeoutMs, log), beforeRemoval: () => letArchiveCatchUp(deployment, log) },
        deployment.system.shards ?? rule,
        request,
      ),
    );
    output.result(report, () => `Shards: ${shardsState(report)}. See: coracle status ${name}${targetFlags(call)}`);
  } catch (error) {
    if (error instanceof ShardsError) throw usageError(`${name}: ${error.message}\nNothing was changed.`);
    if (isDrillError(error, "not-settled"))
      throw new CliError(`${error.message}\nNothing is lost, and the members go on. Run the command again to finish.`);
    throw error;
  }
}

const waitAndLog =
  (timeoutMs: number, log: (line: string) => void) =>
  (pendingReason: Parameters<typeof waitUntilNone>[0]): Promise<void> => {
    let lastReason: string | undefined;
    const logged = async (): Promise<string | undefined> => {
      const reason = await pendingReason();
      if (reason !== undefined && reason !== lastReason) log(`waiting for ${reason}`);
      lastReason = reason;
      return reason;
    };
    return waitUntilNone(logged, { timeoutMs, pollMs: POLL_MS });
  };
