/** Waits for the store after each step, and does what `status` advises, but nothing else. */
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@coracle/base";
import { resources } from "@coracle/kube";
import type { Advice as StatusAdvice } from "../../../packages/cli/dist/status/advice.js";
import type { Summary } from "../../../packages/cli/dist/status/summary.js";
import { attempt, type Intent, operate, reshard, runInShell, wordsOf } from "./commands.ts";
import { NOTHING } from "./ledger.ts";
import { Fault, KEY_FILE, type Life } from "./life.ts";
import { acceptLoss, restore } from "./restores.ts";

type Advice = Pick<StatusAdvice, "commands"> & { readonly action: StatusAdvice["action"] | "promote-by-force" };

const POLL_MS = 300;
/** `status` takes a second of CPU time, so the pauses grow by a share of the time that has passed. */
const STATUS_PAUSE_MS = 6000;
const STATUS_BACKOFF = 0.2;
const CONFIRMATION_MS = 1000;
/** Enough to reach each member and each shard. */
const WRITES_IN_A_ROW = 8;
const MAX_RECOVERIES = 4;
/** Within this time, an agent that has just started or has met other disks closes a store that was replaced. */
const CLAIMS_READ_MS = 10_000;

/** Resolves once all members are ready, and the client's writes succeed. Rejects with a fault if that never happens. */
export async function recover(life: Life): Promise<void> {
  const replicas = await life.site.replicas();
  await followAdvice(life);
  if (life.isOnAcceptedDisks && life.other && !life.isAgentAway) {
    await sleep(CLAIMS_READ_MS, undefined, { signal: life.site.cluster.signal });
    await followAdvice(life);
    life.isOnAcceptedDisks = false;
  }
  [life.loss, life.pendingMishap] = [undefined, undefined];
  if ((await life.site.replicas()) === replicas) return;
  // The advice has started pods on PVCs that had none.
  await life.site.scale(replicas);
  await recover(life);
}

async function followAdvice(life: Life): Promise<void> {
  const followed: string[] = [];
  for (let advice = await untilWholeOrAdvised(life); advice; advice = await untilWholeOrAdvised(life)) {
    const text = textOf(advice);
    if (followed.includes(text)) throw new Fault("untrue", `This has succeeded, and is advised again: ${text}`);
    if (followed.length === MAX_RECOVERIES) throw new Fault("stuck", `After ${followed.join("; ")} comes ${text}`);
    if (await follow(life, advice)) followed.push(text);
  }
}

export async function install(life: Life, replicas: number): Promise<void> {
  const { site, standbyFlags = [] } = life;
  await operate(life, ["up", site.system, "--backup-to", life.archiveUrl, "--backup-key", KEY_FILE, ...standbyFlags]);
  await (site.shards > 0 ? reshard(life, site.shards) : site.scale(replicas));
}

/** Deletes the installation with its data, and starts an empty one of the same size on the same archive. */
export async function reinstall(life: Life): Promise<void> {
  const replicas = await life.site.replicas();
  await operate(life, ["down", life.site.system, "--delete-data", "--no-backup", "--yes"]);
  await install(life, replicas);
}

/** `up` sets the manifests' number of members, so the operator scales back afterwards. */
export async function upAgain(life: Life, ...flags: string[]): Promise<void> {
  const { site } = life;
  const replicas = await site.replicas();
  const up = () => operate(life, ["up", site.system, ...flags]);
  if (!(await up()).isOk) {
    await recover(life);
    const { isOk, output } = await up();
    if (!isOk) throw new Fault("command", output.slice(-800));
  }
  await site.scale(replicas);
  if (life.isAgentAway) await site.scaleAgent(0);
}

const textOf = (advice: Advice | undefined): string => advice?.commands.join(" && ") ?? "";

/** Advice counts if `status` gives it twice in a row, since it also says to wait for members that are starting. */
async function untilWholeOrAdvised(life: Life): Promise<Advice | undefined> {
  const { site, writer } = life;
  const { signal, timeoutMs } = site.cluster;
  const startMs = Date.now();
  let [wholeSinceMs, askAtMs] = [startMs, startMs + STATUS_PAUSE_MS];
  for (let lastAdvice: Advice | undefined; ; await sleep(POLL_MS, undefined, { signal })) {
    const problem = await requireWhole(life).catch(messageOf);
    if (problem) wholeSinceMs = Date.now();
    else writer.hurry();
    if (!problem && writer.successesSince(wholeSinceMs) >= WRITES_IN_A_ROW) return undefined;
    const isLate = Date.now() > startMs + timeoutMs;
    if (Date.now() < askAtMs && !isLate) continue;
    const advice = await askStatus(life);
    if (advice && textOf(advice) === textOf(lastAdvice)) return advice;
    if (isLate && (!advice || lastAdvice)) {
      const { output } = await attempt(life, ["status", site.system]);
      throw new Fault("stuck", `${problem ?? "Writes fail."}\n${output}`);
    }
    lastAdvice = advice;
    askAtMs = Date.now() + (advice ? CONFIRMATION_MS : STATUS_PAUSE_MS + STATUS_BACKOFF * (Date.now() - startMs));
  }
}

async function requireWhole({ site, store }: Life): Promise<void> {
  const { members, cluster } = site;
  const unready = members.find(({ isReady }) => !isReady);
  if (unready) throw new RangeError(`${unready.name} is not ready.`);
  const { kube, namespace } = cluster;
  const { metadata, spec, status } = await kube.get(resources.statefulSets, site.system, { namespace });
  const counts = [members.length, status?.updatedReplicas];
  if (status?.observedGeneration !== metadata?.generation || counts.some((count) => count !== spec?.replicas))
    throw new RangeError("The StatefulSet has not finished its change.");
  await store.requireWhole(site);
}

async function askStatus(life: Life): Promise<Advice | undefined> {
  const { isOk, stdout } = await attempt(life, ["status", life.site.system, "--json"]);
  if (!isOk || life.site.members.some(({ isRunning }) => !isRunning)) return undefined;
  const { advice: all = [], succession } = JSON.parse(stdout) as Summary;
  // Only the operator knows that the store which once replaced the one on these disks is gone.
  if (life.isOnAcceptedDisks && succession?.advice?.some(({ when }) => when === "successor-is-lost")) {
    const command = `coracle promote ${life.site.system} --close-other-store --backup-key ${KEY_FILE}`;
    return { action: "promote-by-force", commands: [command] };
  }
  const accepting = all.find(({ problem, action }) => problem === all[0]?.problem && action === "accept-loss");
  return life.loss?.choice === "accept" ? (accepting ?? all[0]) : all[0];
}

/** Resolves with whether its commands have succeeded. */
async function follow(life: Life, advice: Advice): Promise<boolean> {
  const { site, isAgentAway, pendingMishap: mishap } = life;
  const { action, commands } = advice;
  life.pendingMishap = undefined;
  life.advised.push(action);
  if (!life.loss && (action === "restore" || action === "accept-loss"))
    throw new Fault("untrue", `No data was lost, but status advises: ${textOf(advice)}`);
  if (life.loss && action === "delete-pvcs") life.loss = { ...life.loss, remains: [...life.loss.remains, NOTHING] };
  const needsAgent = isAgentAway && action === "restore";
  if (needsAgent) await site.scaleAgent(1);
  for (const [at, line] of commands.entries())
    if (!(await runLine(life, line, { mishap: at === 0 ? mishap : undefined, isComplete: !mishap }))) return false;
  if (needsAgent) await site.scaleAgent(0);
  return true;
}

async function runLine(life: Life, line: string, { mishap, isComplete }: Intent): Promise<boolean> {
  const words = wordsOf(line);
  if (/\bkubectl /.test(line)) await runInShell(life, line);
  else if (words[0] === "restore") await restore(life, words, { mishap, isComplete });
  else if (words[0] === "scale") await operate(life, words);
  else {
    // After an interrupt, these commands send the operator to `status`. The others ask to be run again.
    const run = words[0] === "accept-loss" ? acceptLoss : operate;
    return (await run(life, [...words, "--yes"], { mishap, endsAtMishap: true })).isOk;
  }
  return true;
}
