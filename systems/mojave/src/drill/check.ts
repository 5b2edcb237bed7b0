/** Checks what must be true once a fault is over: there is one chain without gaps, and every pod follows it. */
import {
  findLaggingMember,
  measureRecovery,
  mergeVerdicts,
  type ScenarioContext,
  type ScenarioVerdict,
  withRetries,
} from "@coracle/drill";
import type { SeenBlock } from "@coracle/evm/drill";
import { isPodReady } from "@coracle/kube";
import type { Observation } from "./observation.ts";

/** The number of blocks that must come after a fault before the rollup counts as recovered. */
const BLOCKS_AFTER_FAULT = 2;

/** How many pods of each kind there were before the drill. */
export interface PodCounts {
  readonly sequencers: number;
  readonly nodes: number;
}

/** Waits until all pods are ready and have a new block, and all sequencers are in sync. Resolves with the time. */
export function waitForRecovery(context: ScenarioContext, watch: Observation, podCounts: PodCounts): Promise<number> {
  const goal = watch.history.height + BLOCKS_AFTER_FAULT;
  return measureRecovery(context, "the rollup to go on", async () => {
    await watch.members.refresh();
    return (
      findMissingPods(watch, podCounts) ??
      (await findLaggingMember(watch.members.all, goal)) ??
      (await outOfSync(context, watch, podCounts))
    );
  });
}

function findMissingPods({ members }: Observation, podCounts: PodCounts): string | undefined {
  const unready = members.all.find(({ pod }) => !isPodReady(pod));
  if (unready) return `${unready.name} is not ready`;
  const current = { sequencers: members.sequencers.length, nodes: members.nodes.length };
  return current.sequencers === podCounts.sequencers && current.nodes === podCounts.nodes
    ? undefined
    : `there are ${current.sequencers} of ${podCounts.sequencers} sequencers and ${current.nodes} of ${podCounts.nodes} nodes`;
}

interface Status {
  readonly inSync: readonly string[];
}

async function outOfSync(
  context: ScenarioContext,
  { members }: Observation,
  podCounts: PodCounts,
): Promise<string | undefined> {
  const leader = await members.leader();
  if (!leader) return "nobody leads";
  const command = ["mojave-sequencer", "status", "--json"];
  const { code, output } = await context.exec(leader.name, "mojave-sequencer", command);
  if (code !== 0) return output.trim();
  const { inSync } = JSON.parse(output) as Status;
  return inSync.length < podCounts.sequencers ? `only ${inSync.join(", ")} have every block` : undefined;
}

/** Checks everything since the last verdict. */
export async function checkGuarantees(context: ScenarioContext, watch: Observation): Promise<ScenarioVerdict> {
  const { history, members, payments } = watch;
  const [first, last] = [watch.checkedHeight + 1, history.height];
  const broken = [
    ...history.problems.splice(0),
    ...findDeposedLeaderBlocks(Array.from({ length: last + 1 - first }, (_, index) => history.at(first + index))),
    ...(await history.differences(
      members.all.map((member) => withRetries(context, member)),
      first,
      last,
    )),
    ...payments.overdue.map((hash) => `payment ${hash} was accepted, and is in no block`),
  ];
  watch.checkedHeight = last;
  return { facts: { "the same everywhere": `blocks ${first} to ${last}` }, broken };
}

/** Finds blocks of deposed leaders: each block names its leader's epoch, and theirs is below an earlier block's. */
function findDeposedLeaderBlocks(blocks: readonly (SeenBlock | undefined)[]): readonly string[] {
  const broken: string[] = [];
  let newest = 0;
  for (const block of blocks) {
    // The epoch is the first six bytes: "0x" and 12 digits (`leader/epoch.ts`).
    const epoch = Number(block?.extraData?.slice(0, 14) ?? 0) || 0;
    if (epoch < newest)
      broken.push(`block ${block?.height} is of a leader deposed before (epoch ${epoch} of ${newest})`);
    newest = Math.max(newest, epoch);
  }
  return broken;
}

/** Stops paying, and checks that each payment is in the chain exactly once, on every pod. */
async function checkPayments(context: ScenarioContext, watch: Observation): Promise<ScenarioVerdict> {
  const { payments, history, members } = watch;
  watch.stopPaying();
  await context.waitFor("the last payments", () => payments.waiting === 0 || payments.overdue.length > 0);
  if (payments.overdue.length > 0) return checkGuarantees(context, watch);
  const goal = history.height;
  await measureRecovery(context, "all sequencers and nodes to have the last payments", () =>
    findLaggingMember(members.all, goal),
  );
  const problems = await Promise.all(
    members.all.map((member) => payments.problemsAt(withRetries(context, member), goal)),
  );
  return { facts: { payments: `${payments.final}, each once at everybody` }, broken: problems.flat() };
}

/** Checks the payments and the bridge, after the last fault. */
export async function checkFinalGuarantees(context: ScenarioContext, watch: Observation): Promise<ScenarioVerdict> {
  const [payments, bridge] = await Promise.all([checkPayments(context, watch), watch.transfers.settleAndAudit()]);
  return mergeVerdicts(payments, bridge);
}
