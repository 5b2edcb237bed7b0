import { withRemedies } from "@coracle/base";
import { writeErr } from "@coracle/base/terminal";
import { isDrillError, waitUntilNone } from "@coracle/drill";
import { ShardsError, scaleShards } from "@coracle/kube/shards";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { letArchiveCatchUp } from "../backups/catch-up.ts";
import { connect } from "../connection/connect.ts";
import { getCurrent, ofKind, podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import { claimNames, deleteCommand, podlessClaimsOf } from "../deployment/podless-claims.ts";
import { findSystem } from "../deployment/systems.ts";
import { foreignMembersOf } from "../emergency/foreign-disks.ts";
import { answersOf, surveyFrom } from "../emergency/survey.ts";
import { CliError, usageError } from "../errors.ts";
import { targetFlags } from "../hints.ts";
import { scaleWarning } from "../scale-warning.ts";
import { shardsOf, shardsState } from "../shards.ts";
import { adviceLines, foreignShards } from "../status/advice.ts";
import { type Commands, commandsFor } from "../status/witness.ts";
import { numberOption, timeoutOption } from "../terminal/options.ts";
import { runStep } from "../terminal/progress.ts";
import type { CommandContext } from "./types.ts";

const POLL_MS = 500;
const CHECK_DISKS_EVERY_MS = 3000;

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
    const commands = commandsFor(deployment, call);
    const title = `Scale ${name} in namespace ${namespace} to ${shards} shard${shards > 1 ? "s" : ""}`;
    const report = await runStep(title, (log) =>
      scaleShards(
        {
          ...target,
          wait: waitAndLog(timeoutMs, log, () => refuseForeignShards(deployment, commands, shards)),
          beforeChange: (hasPod) => checkReusedClaims(deployment, commands, hasPod),
          beforeRemoval: () => letArchiveCatchUp(deployment, log),
        },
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

/** Names the PVCs that get a pod again, and refuses those that are known to be of another store. */
async function checkReusedClaims(
  deployment: SystemDeployment,
  { kubectl }: Commands,
  hasPod: (name: string) => boolean,
): Promise<void> {
  const reused = (await podlessClaimsOf(deployment, await podsOf(deployment))).filter(({ pod }) => hasPod(pod));
  const abandoned = reused.filter(({ isAbandoned }) => isAbandoned);
  if (abandoned.length > 0)
    throw withRemedies(
      new CliError(
        `Nothing was changed. The store began anew on empty disks while ${claimNames(abandoned).join(", ")} had no pod, so no member can start there.\n` +
          `If nobody needs that old data, run this first: ${deleteCommand(abandoned, kubectl)}`,
      ),
      { action: "run-first", commands: [deleteCommand(abandoned, kubectl)] },
    );
  if (reused.length > 0) writeErr(`PVCs that get a pod again: ${claimNames(reused).join(", ")}\n`);
}

/** For PVCs of which that was not known. The store would never settle with `wanted` shards. */
async function refuseForeignShards(deployment: SystemDeployment, commands: Commands, wanted: number): Promise<void> {
  const answers = await answersOf(deployment);
  const pods = answers.pods.map(({ pod }) => pod);
  const [survey, shards] = await Promise.all([surveyFrom(deployment, answers), shardsOf(deployment, pods)]);
  if (shards?.layout?.shards !== wanted) return;
  const foreign = await foreignMembersOf(deployment, survey, answers);
  const [advice] = foreignShards({ survey, shards, foreign }, commands);
  if (!advice) return;
  const text = [...adviceLines(advice), "Nothing is lost, and the other shards serve."].join("\n");
  throw withRemedies(new CliError(text), { action: "follow-status" });
}

/** `check` is called now and then, and may reject. */
const waitAndLog =
  (timeoutMs: number, log: (line: string) => void, check: () => Promise<void>) =>
  (pendingReason: Parameters<typeof waitUntilNone>[0]): Promise<void> => {
    let lastReason: string | undefined;
    let checkedAtMs = performance.now();
    const logged = async (): Promise<string | undefined> => {
      const reason = await pendingReason();
      if (reason !== undefined && reason !== lastReason) log(`waiting for ${reason}`);
      lastReason = reason;
      if (reason !== undefined && performance.now() - checkedAtMs > CHECK_DISKS_EVERY_MS) {
        await check();
        checkedAtMs = performance.now();
      }
      return reason;
    };
    return waitUntilNone(logged, { timeoutMs, pollMs: POLL_MS });
  };
