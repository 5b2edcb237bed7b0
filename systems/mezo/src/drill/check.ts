/** Checks what must be true after a fault: all validators follow the same chain, and no key has contradicted itself. */
import type { ScenarioSite, ScenarioVerdict } from "@coracle/drill";
import { isPodReady } from "@coracle/kube";
import type { Observation } from "./observation.ts";
import type { Validator } from "./validators.ts";

/** How many blocks must come after a fault until the chain counts as recovered. */
const FURTHER = 2;

/** Waits until every validator is ready, has a new block, and signs. Resolves with how long that took. */
export async function recovered(site: ScenarioSite, watch: Observation, size: number): Promise<number> {
  const begun = performance.now();
  const goal = watch.chronicle.height + FURTHER;
  let missing = "";
  const isWell = async (): Promise<boolean> => {
    missing = (await lagging(watch.validators.all, size, goal)) ?? silentSince(watch, begun) ?? "";
    return missing === "";
  };
  await site.waitFor(`the validators to go on`, isWell).catch((error: unknown) => {
    site.say(missing);
    throw error;
  });
  return Math.round(performance.now() - begun);
}

async function lagging(all: readonly Validator[], size: number, goal: number): Promise<string | undefined> {
  const heights = await Promise.all(all.map(({ ask }) => ask<string>("eth_blockNumber")));
  const late = all.find(({ pod }, n) => !isPodReady(pod) || Number(heights[n] ?? 0) < goal);
  if (all.length < size) return `only ${all.length} of ${size} validators are there`;
  return late && `${late.name} is not ready, or has not reached block ${goal}`;
}

function silentSince({ chain, witness }: Observation, since: number): string | undefined {
  const silent = chain.keys.filter((key) => (witness.heardAt.get(key) ?? 0) < since);
  return silent.length === 0 ? undefined : `no signature came from ${silent.join(", ")}`;
}

/** Checks everything since the last verdict. */
export async function judge(watch: Observation): Promise<ScenarioVerdict> {
  const { chronicle, witness, validators } = watch;
  const [first, last] = [watch.judged.height + 1, chronicle.height];
  const broken = [
    ...chronicle.problems.splice(0),
    ...(await chronicle.differences(validators.all, first, last)),
    ...(await forks(watch, first, last)),
    ...witness.contradictions.slice(watch.judged.contradictions).map(({ validator, texts }) => {
      const [one, other] = texts.map((text) => JSON.stringify(text));
      return `validator ${validator} has signed twice: ${one} and ${other}`;
    }),
  ];
  watch.judged = { height: last, contradictions: witness.contradictions.length };
  return { facts: { "the same everywhere": `blocks ${first} to ${last}` }, broken };
}

/** Compares the decided blocks of all validators. The witness also checks the signatures in them. */
async function forks({ chain, witness }: Observation, first: number, last: number): Promise<readonly string[]> {
  const hashes = new Map<number, string>();
  const broken: string[] = [];
  for (const [peer, service] of chain.services) {
    const blocks = await witness.decided(peer, first, last);
    if (blocks.length < last + 1 - first)
      broken.push(`${service} shows ${blocks.length} of ${last + 1 - first} blocks`);
    for (const { block, commit } of blocks) {
      const known = hashes.get(commit.height) ?? commit.hash;
      hashes.set(commit.height, known);
      if (known !== commit.hash) broken.push(`a fork at ${commit.height}: ${service} has ${commit.hash}, not ${known}`);
      for (const { first: vote } of block.evidence)
        broken.push(`block ${commit.height} proves that ${vote.validator} has signed twice at ${vote.height}`);
    }
  }
  return broken;
}

/** Checks what only the end of a drill can show: the payments, and the bridge. */
export async function judgeAll(site: ScenarioSite, watch: Observation): Promise<ScenarioVerdict> {
  const payments = await judgePayments(site, watch);
  const bridge = await watch.crossings.judge();
  return { facts: { ...payments.facts, ...bridge.facts }, broken: [...payments.broken, ...bridge.broken] };
}

/** Checks all payments after the last one was sent: each must be in the chain exactly once, on every validator. */
async function judgePayments(site: ScenarioSite, watch: Observation): Promise<ScenarioVerdict> {
  const { payments, chronicle, validators, witness } = watch;
  watch.stopPaying();
  await site.waitFor("the last payments to be final", () => payments.waiting === 0);
  const goal = chronicle.height;
  await site.waitFor("all validators to have them", async () => {
    const heights = await Promise.all(validators.all.map(({ ask }) => ask<string>("eth_blockNumber")));
    return heights.every((height) => Number(height ?? 0) >= goal);
  });
  const problems = await Promise.all(validators.all.map((validator) => payments.problemsAt(validator, goal)));
  const signatures = [...witness.heard.values()].reduce((sum, count) => sum + count, 0);
  return {
    facts: { payments: `${payments.final}, each once at every validator`, "signatures heard": signatures },
    broken: problems.flat(),
  };
}
