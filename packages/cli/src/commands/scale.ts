import { isDrillError, type ShardsReport, scaleShards, waitUntilNone } from "@coracle/drill";
import { connect } from "../connect.ts";
import { ofKind, podsOf } from "../deployment.ts";
import { CliError } from "../errors.ts";
import { findDeployment } from "../find-deployment.ts";
import { sameCluster } from "../hints.ts";
import { numberOption } from "../options.ts";
import { runSteps } from "../progress.ts";
import { shardsState } from "../shards.ts";
import { findSystem } from "../systems.ts";
import type { CommandContext, OptionValues } from "./types.ts";

const POLL_MS = 500;

/** Changes the number of shards, and waits until the slots have moved. The members go on if this is interrupted. */
export async function scale(
  { home, output }: CommandContext,
  [name = ""]: readonly string[],
  options: OptionValues,
): Promise<void> {
  const context = options.context as string | undefined;
  const system = await findSystem(name);
  const rule = system.shards;
  if (!rule) throw new CliError(`${name} has no shards. To change its replicas, use kubectl scale.`, { exitCode: 2 });
  if (options.shards === undefined) throw new CliError("Say how many shards: --shards 2", { exitCode: 2 });
  const shards = numberOption("--shards", options.shards, { min: 1, max: rule.maxShards, otherwise: 0 });
  const members = numberOption("--members", options.members, { min: 1, max: rule.maxMembersPerShard, otherwise: 0 });
  const timeoutMs = numberOption("--timeout", options.timeout, { min: 1, max: 86_400, otherwise: 3600 }) * 1000;
  const kube = await connect(home, context);
  try {
    const deployment = await findDeployment(kube, system);
    const [set] = ofKind(deployment, "StatefulSet");
    if (!set || (await podsOf(deployment)).length === 0)
      throw new CliError(`${name} is not up. Bring it up: coracle up ${name}${sameCluster(context)}`);
    const { namespace, object } = set;
    let result: ShardsReport | undefined;
    const run = async (log: (line: string) => void): Promise<void> => {
      const target = { kube, namespace, statefulSet: object.metadata.name, pods: () => podsOf(deployment) };
      const request = { shards, membersPerShard: members || undefined };
      result = await scaleShards({ ...target, wait: waitAndLog(timeoutMs, log) }, rule, request);
    };
    await runSteps([
      { title: `Scale ${name} in namespace ${namespace} to ${shards} shard${shards > 1 ? "s" : ""}`, run },
    ]);
    output.result(
      result,
      () => `Shards: ${shardsState(result as ShardsReport)}. See: coracle status ${name}${sameCluster(context)}`,
    );
  } catch (error) {
    if (isDrillError(error, "impossible"))
      throw new CliError(`${name}: ${error.message}\nNothing was changed.`, { exitCode: 2 });
    if (isDrillError(error, "not-settled"))
      throw new CliError(`${error.message}\nNothing is lost, and the members go on. Run the command again to finish.`);
    throw error;
  } finally {
    kube.close();
  }
}

/** Says what it waits for whenever that changes. */
const waitAndLog =
  (timeoutMs: number, log: (line: string) => void) =>
  (missing: Parameters<typeof waitUntilNone>[0]): Promise<void> => {
    let last: string | undefined;
    const logged = async (): Promise<string | undefined> => {
      const what = await missing();
      if (what !== undefined && what !== last) log(`waiting for ${what}`);
      last = what;
      return what;
    };
    return waitUntilNone(logged, { timeoutMs, pollMs: POLL_MS });
  };
