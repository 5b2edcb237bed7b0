/** Steps with a standby, which runs in another namespace. After a promotion, the two sites change places. */
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { generateKeyFile, type PromoteResult, parseRecipients } from "@coracle/backup/archive";
import type { Advice } from "../../../packages/cli/dist/status/advice.js";
import type { Summary } from "../../../packages/cli/dist/status/summary.js";
import { attempt, operate, reshard, runInShell, wordsOf } from "./commands.ts";
import { emptyDisks, withFault } from "./disks.ts";
import { Fault, KEY_FILE, type Life } from "./life.ts";
import { upAgain } from "./operator.ts";
import { restore } from "./restores.ts";
import { Site } from "./site.ts";
import type { Step } from "./table.ts";

const STANDBY_KEY = "standby.key";
const SECOND_NAMESPACE = "west";
/** A move that is given up ends by itself after a minute. */
const PATIENCE_MS = 90_000;
const STATUS_PAUSE_MS = 3000;

async function statusAt(life: Life): Promise<Partial<Summary>> {
  const { isOk, stdout } = await attempt(life, ["status", life.site.system, "--json"]);
  return isOk ? JSON.parse(stdout) : {};
}

export async function serves({ site, store }: Pick<Life, "site" | "store">): Promise<boolean> {
  const reads = site.members.filter(({ isReady }) => isReady).map((member) => store.read(member));
  return (await Promise.allSettled(reads)).some(({ status }) => status === "fulfilled");
}

async function secondSite(life: Life): Promise<Site> {
  const { cluster, system, record } = life.site;
  const key = await generateKeyFile();
  writeFileSync(join(cluster.home, STANDBY_KEY), key, { mode: 0o600 });
  appendFileSync(join(cluster.home, KEY_FILE), key);
  life.standbyFlags = ["--backup-recipient", ...(await parseRecipients(key, STANDBY_KEY))];
  await upAgain(life, ...life.standbyFlags);
  return new Site({ ...cluster, namespace: SECOND_NAMESPACE }, system, record);
}

/** Makes the other site a standby, as far as its status says that it is none. Resolves with the life there. */
async function follow(life: Life): Promise<Life> {
  life.other ??= await secondSite(life);
  const there = { ...life, site: life.other };
  const setUp = (store: string) =>
    operate(there, [
      "up",
      life.site.system,
      "--standby-of",
      life.archiveUrl,
      "--standby-key",
      STANDBY_KEY,
      "--standby-store",
      store,
      "--yes",
    ]);
  const present = life.archived.at(-1)?.store ?? "";
  if (!(await statusAt(there)).standby) await setUp(present);
  life.isRehearsing = false;
  await life.site.waitFor("the standby to follow", async () => {
    const { standby, advice: [forDisks] = [], ready, pods } = await statusAt(there);
    if (forDisks) await mendDisks(there, forDisks);
    const [advice] = (standby && "advice" in standby && standby.advice) || [];
    const isCurrent = standby?.state === "following" && standby.store === present;
    if (isCurrent && ready === pods?.length && !forDisks) return true;
    if (advice?.action === "recreate") {
      await operate(there, ["down", life.site.system, "--delete-data", "--no-backup", "--yes"]);
      await setUp(present);
    } else if (advice?.action === "scale") await reshard(there, advice.shards);
    else await (advice?.action === "follow" && advice.store ? setUp(advice.store) : sleep(STATUS_PAUSE_MS));
    throw new RangeError(`It is ${standby?.state}, and ${ready} pods are ready. ${standby?.problems.join(" ")}`);
  });
  // Old disks may ignore the claim of a store that is gone by now, and a standby is not promoted past that.
  if ((await statusAt(life)).succession?.ignoredClaim)
    await operate(life, promote(life, "--close-other-store", "--backup-key", KEY_FILE));
  return there;
}

/** A command that fails is left at that: the next status says how to go on. */
async function mendDisks(there: Life, { action, commands }: Advice): Promise<void> {
  if (action === "delete-pvcs") for (const line of commands) await runInShell(there, line);
  if (action === "accept-loss") for (const line of commands) await attempt(there, [...wordsOf(line), "--yes"]);
}

async function changePlaces(life: Life, replicas: number): Promise<void> {
  const [site, other] = [life.site, life.other as Site];
  const { namespace } = site.cluster;
  site.moveTo(other.cluster.namespace);
  other.moveTo(namespace);
  await site.waitFor("the list of its pods", () => site.members.length > 0);
  await (site.shards > 0 ? reshard(life, site.shards) : site.scale(replicas));
}

const promote = ({ site }: Life, ...flags: string[]) => ["promote", site.system, ...flags, "--yes"];

const step = (run: Step["run"], more: Partial<Step> = {}): Step => ({
  ...{ kind: "alone", weight: 0, swarmWeight: 3, run },
  when: ({ isAgentAway }) => !isAgentAway,
  ...more,
});

export const MOVES: Readonly<Record<string, Step>> = {
  standby: step(follow),
  /** So many of the standby's members lose their disks: the first ones, or the `last`. */
  "empty-standby": step(
    async (life, [count = 1, end]) => {
      const { site } = await follow(life);
      await emptyDisks(site, (end === "last" ? site.members.toReversed() : site.members).slice(0, Number(count)));
      await sleep(STATUS_PAUSE_MS);
      await follow(life);
    },
    {
      usage: "[COUNT[,last]]",
      swarmWeight: 1,
      draw: ({ shards }, random) => [1 + random.int(5), ...(shards > 1 && random.chance(0.5) ? ["last"] : [])],
    },
  ),
  rehearse: step(async (life) => {
    const there = await follow(life);
    life.isRehearsing = true;
    await operate(there, promote(life, "--rehearsal"));
    const { isOk, output } = await attempt(there, promote(life));
    if (isOk) life.report("untrue", `A rehearsal has passed for a promotion.\n${output}`);
  }),
  move: step(
    async (life, _, mishap) => {
      await operate(await follow(life), promote(life, "--planned"), { mishap, isComplete: true });
      await changePlaces(life, await life.site.replicas());
    },
    { kind: "move" },
  ),
  /** After a move, the promoted store is lost, and its backups are restored over the closed one. */
  "restore-closed": step(
    async (life) => {
      const { system } = life.site;
      const there = await follow(life);
      const { store } = JSON.parse((await operate(there, promote(life, "--planned"))).stdout) as PromoteResult;
      await sleep(STATUS_PAUSE_MS);
      await operate(there, ["down", system, "--delete-data", "--no-backup", "--yes"]);
      const words = ["restore", system, "--store", store ?? "", "--backup-key", KEY_FILE];
      const { isOk, output } = await attempt(life, [...words, "--dry-run"]);
      if (isOk || !output.includes("--close-other-store"))
        life.report("untrue", `The dry run has not said that the store must be opened.\n${output}`);
      await restore(life, words);
    },
    { swarmWeight: 0 },
  ),
  /** The command or the standby's agent is killed, and the command is not repeated, unless a status says so. */
  "abandon-move": step(
    async (life, [victim]) => {
      const there = life.isAgentAway ? life.other && { ...life, site: life.other } : await follow(life);
      if (!there || !(await statusAt(there)).standby) return;
      await attempt(there, promote(life, "--planned"), victim === "agent" ? "agent" : "kill");
      await sleep(PATIENCE_MS);
      if (await serves(life)) return;
      if (!(await serves(there))) {
        const { standby } = await statusAt(there);
        if (standby?.state !== "promoting")
          throw new Fault("stuck", `No store serves, and the standby is ${standby?.state}.`);
        await operate(there, promote(life));
      }
      await changePlaces(life, await life.site.replicas());
    },
    {
      usage: "[command|agent]",
      swarmWeight: 2,
      when: () => true,
      draw: (_, random) => [random.pick(["command", "agent"])],
    },
  ),
  /** All pods of the store vanish, and come back once the standby is promoted. */
  disaster: step(
    async (life, _, mishap) => {
      const [there, { site, ledger }] = [await follow(life), life];
      const [replicas, pods] = [await site.replicas(), [...site.members, ...site.agents]];
      const vanish = () => Promise.all([site.scale(0), site.scaleAgent(0), ...pods.map((pod) => site.deletePod(pod))]);
      await withFault(site, "pause", pods, () => vanish().then(() => sleep(STATUS_PAUSE_MS)));
      const lostAtMs = Date.now();
      const { stdout, toMs } = await operate(there, promote(life), { mishap, isComplete: true });
      // After an interrupt, the repeated command may no longer say it.
      const fromMs = (JSON.parse(stdout) as PromoteResult).completeAtMs ?? life.archived.at(-1)?.timeMs ?? 0;
      ledger.addRewind({ fromMs: lostAtMs, toMs, isCertain: true, targets: ledger.during({ fromMs, toMs: lostAtMs }) });
      await changePlaces(life, replicas);
      await Promise.all([there.site.scale(replicas), there.site.scaleAgent(1)]);
      await site.waitFor(
        "the old store to close",
        async () => (await statusAt(there)).succession?.successor?.isClosed === true,
      );
    },
    { kind: "move" },
  ),
};
