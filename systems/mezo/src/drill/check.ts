/** Checks what must be true after a fault: all validators follow the same chain, and no key has contradicted itself. */
import {
  findLaggingMember,
  measureRecovery,
  mergeVerdicts,
  type ScenarioContext,
  type ScenarioVerdict,
  unreachable,
  withRetries,
} from "@coracle/drill";
import { isPodReady } from "@coracle/kube";
import type { DrillMonitor } from "./observation.ts";

/** How many blocks must come after a fault until the chain counts as recovered. */
const RECOVERY_BLOCKS = 2;

/** Waits until every validator is ready, has a new block, and signs. Resolves with how long that took. */
export function waitForRecovery(
  context: ScenarioContext,
  monitor: DrillMonitor,
  validatorCount: number,
): Promise<number> {
  const startedAt = performance.now();
  const goal = monitor.history.height + RECOVERY_BLOCKS;
  return measureRecovery(context, "the validators to go on", async () => {
    const { all } = monitor.validators;
    if (all.length < validatorCount) return `only ${all.length} of ${validatorCount} validators are there`;
    const unready = all.find(({ pod }) => !isPodReady(pod));
    return unready
      ? `${unready.name} is not ready`
      : ((await findLaggingMember(all, goal)) ?? silentSince(monitor, startedAt));
  });
}

function silentSince({ chain, equivocationMonitor }: DrillMonitor, since: number): string | undefined {
  const silent = chain.keys.filter((key) => (equivocationMonitor.heardAt.get(key) ?? 0) < since);
  // New blocks have come, so somebody has signed.
  if (silent.length === chain.keys.length) throw unreachable("any validator's port for peers");
  return silent.length === 0 ? undefined : `no signature came from ${silent.join(", ")}`;
}

/** Checks everything since the last verdict. */
export async function checkGuarantees(context: ScenarioContext, monitor: DrillMonitor): Promise<ScenarioVerdict> {
  const { history, equivocationMonitor, validators } = monitor;
  const [first, last] = [monitor.checked.height + 1, history.height];
  const broken = [
    ...history.problems.splice(0),
    ...(await history.differences(
      validators.all.map((validator) => withRetries(context, validator)),
      first,
      last,
    )),
    ...(await forks(context, monitor, first, last)),
    ...equivocationMonitor.contradictions.slice(monitor.checked.contradictions).map(({ validator, texts }) => {
      const [one, other] = texts.map((text) => JSON.stringify(text));
      return `validator ${validator} has double-signed: ${one} and ${other}`;
    }),
  ];
  monitor.checked = { height: last, contradictions: equivocationMonitor.contradictions.length };
  return { facts: { "the same everywhere": `blocks ${first} to ${last}` }, broken };
}

/** Compares the decided blocks of all validators. The equivocation monitor also checks the signatures in them. */
async function forks(
  context: ScenarioContext,
  { chain, equivocationMonitor }: DrillMonitor,
  first: number,
  last: number,
): Promise<readonly string[]> {
  const hashes = new Map<number, string>();
  const broken: string[] = [];
  for (const [peer, service] of chain.services) {
    let blocks: Awaited<ReturnType<typeof equivocationMonitor.decided>> = [];
    // The monitor gets fewer blocks if the validator does not answer in time.
    await context.waitFor(`the blocks of ${service}`, async () => {
      blocks = await equivocationMonitor.decided(peer, first, last);
      if (blocks.length === 0 && last >= first) throw unreachable(`${service}'s port for peers`);
      return blocks.length >= last + 1 - first;
    });
    for (const { block, commit } of blocks) {
      const known = hashes.get(commit.height) ?? commit.hash;
      hashes.set(commit.height, known);
      if (known !== commit.hash) broken.push(`a fork at ${commit.height}: ${service} has ${commit.hash}, not ${known}`);
      for (const { first: vote } of block.evidence)
        broken.push(`block ${commit.height} proves that ${vote.validator} has double-signed at ${vote.height}`);
    }
  }
  return broken;
}

/** Checks what only the end of a drill can show: the payments, and the bridge. */
export async function checkFinalGuarantees(context: ScenarioContext, monitor: DrillMonitor): Promise<ScenarioVerdict> {
  const payments = await checkPayments(context, monitor);
  const bridge = await monitor.bridgeTraffic.settleAndAudit();
  return mergeVerdicts(payments, bridge);
}

/** Checks all payments after the last one was sent: each must be in the chain exactly once, on every validator. */
async function checkPayments(context: ScenarioContext, monitor: DrillMonitor): Promise<ScenarioVerdict> {
  const { payments, history, validators, equivocationMonitor } = monitor;
  monitor.stopPaying();
  await context.waitFor("the last payments to be final", () => payments.waiting === 0);
  const goal = history.height;
  await measureRecovery(context, "all validators to have the last payments", () =>
    findLaggingMember(validators.all, goal),
  );
  const problems = await Promise.all(
    validators.all.map((validator) => payments.problemsAt(withRetries(context, validator), goal)),
  );
  const signatures = [...equivocationMonitor.heard.values()].reduce((sum, count) => sum + count, 0);
  return {
    facts: { payments: `${payments.final}, each once at every validator`, "signatures heard": signatures },
    broken: problems.flat(),
  };
}
