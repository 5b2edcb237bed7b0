/** What operators do. Each operation can be interrupted while it is at work, and says whether it was. */
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pause } from "@coracle/base/async";
import { resources } from "@coracle/kube";
import type { Random } from "@coracle/sim";
import { apply, type Command, podAddress, settle, waitFor } from "./cluster.ts";
import { send } from "./http.ts";
import type { Installation } from "./installation.ts";
import type { Member } from "./members.ts";
import { filesIn } from "./sample.ts";

/** With `chance`, the operation is to be interrupted, and takes the moment and the signal from it. */
type Run = (installation: Installation, chance?: Random) => Promise<boolean>;

export interface Operation {
  readonly name: string;
  readonly run: Run;
  readonly appliesTo?: (installation: Installation) => boolean;
}

const WATCH_MS = 10;
const MAX_DELAY_MS = 500;

/** Lets the command finish, or ends it as Ctrl-C or a lost machine would once `isAtWork`. */
async function finish(command: Command, chance: Random | undefined, isAtWork: () => Promise<boolean>) {
  while (chance && command.isRunning() && !(await isAtWork())) await pause(WATCH_MS);
  if (!chance || !command.isRunning()) return command.done.then(() => false);
  await command.interrupt(chance.pick(["SIGINT", "SIGKILL"] as const));
  return true;
}

/** A command is at work a moment after it has printed the title of its main step. */
const finishStep = (command: Command, chance: Random | undefined, title: RegExp): Promise<boolean> =>
  finish(command, chance, async () => title.test(command.output()) && pause(chance?.int(MAX_DELAY_MS) ?? 0));

const backupsDir = ({ cluster }: Installation): string => join(cluster.home, "lifetime-backups");

const backUpBy =
  (start: (installation: Installation, dir: string) => Command | Promise<Command>): Run =>
  async (installation, chance) => {
    const dir = backupsDir(installation);
    rmSync(dir, { recursive: true, force: true });
    mkdirSync(dir);
    return finish(await start(installation, dir), chance, async () => (await filesIn(dir)).length > 0);
  };

export const backUp = backUpBy(({ system, cluster }, dir) => cluster.coracle("backup", system.name, "--out", dir));

/** Here the member itself sees its client go. The API server's tunnels may read a copy to its end. */
const backUpDirectly = backUpBy(async ({ system, cluster }, dir) =>
  cluster.run(...(system.ownBackup?.(await podAddress(cluster, system.leader ?? ""), dir) ?? [""])),
);

/** Restores what `backUp` has saved. The workload must have been paused since. */
export const restoreLast: Run = async (installation, chance) => {
  const { system, cluster, workload } = installation;
  const dir = backupsDir(installation);
  const start = () => restoreFrom(installation, join(dir, readdirSync(dir)[0] ?? ""));
  const isMarked = await waitFor(cluster, "a write", async () => workload.mark?.());
  const wasInterrupted = await finishStep(start(), chance, /^Restore /m);
  // A store keeps its old data until the last step. A chain is stopped for a restore, which must then be repeated.
  if (wasInterrupted && !isMarked) await start().done;
  if (!wasInterrupted) await requireUndone(installation, isMarked);
  await settle(cluster, system.lease);
  return wasInterrupted;
};

const restoreFrom = ({ system, cluster }: Installation, ...source: string[]): Command =>
  cluster.coracle("restore", system.name, "--yes", "--no-backup", "--from", ...source);

async function requireUndone({ cluster }: Installation, isMarked: (() => Promise<boolean>) | undefined) {
  const [hasStayed] = await waitFor(cluster, "a read", async () => [await isMarked?.()]);
  if (hasStayed) throw new RangeError("A write that came after the backup has survived the restore.");
}

const restore: Run = (installation, chance) =>
  installation.betweenSteps(async () => {
    await backUp(installation);
    return restoreLast(installation, chance);
  });

/** Point-in-time recovery of a store, which proves that its archive is whole. */
export const restoreFromArchive: Run = (installation) =>
  installation.betweenSteps(async () => {
    const { system, cluster, members, workload } = installation;
    await pause(1000, cluster.signal);
    const timeMs = Date.now();
    await pause(1000, cluster.signal);
    const isMarked = await waitFor(cluster, "a write", async () => workload.mark?.());
    await waitFor(cluster, "the archive", async () => {
      const { address } = await members.find(`${system.name}-backup-agent`);
      return JSON.parse((await send(`http://${address}:8080/backups`)).body).restorableAtMs > timeMs;
    });
    await restoreFrom(installation, "agent", "--to-time", new Date(timeMs).toISOString()).done;
    await requireUndone(installation, isMarked);
    return false;
  });

/** Waits until a new member has begun to catch up. Resolves with whether it is still at that. */
async function isCatchingUp({ cluster, members }: Installation, member: Member, chance: Random): Promise<boolean> {
  // `replace-disk` stops a member of a restored mezo again, to give it a copy.
  const isRunning = () => members.all.includes(member);
  await waitFor(cluster, `an answer of ${member.name}`, () => member.hasAnswered || !isRunning());
  await pause(chance.int(MAX_DELAY_MS));
  return isRunning() && !member.isReady;
}

export const replaceDisk: Run = async (installation, chance) => {
  const { system, cluster, members } = installation;
  const former = await members.find(system.victim);
  const flags = ["--yes", "--timeout", String(cluster.timeoutMs / 1000), ...(system.replaceFlags ?? [])];
  const { done } = cluster.coracle("replace-disk", system.name, system.victim, ...flags);
  const interrupt = async (): Promise<boolean> => {
    const member = await members.find(system.victim, former);
    if (!chance || !(await isCatchingUp(installation, member, chance))) return false;
    await members.kill(member);
    return true;
  };
  const [wasInterrupted] = await Promise.all([interrupt(), done]);
  return wasInterrupted;
};

export const restart: Run = async ({ system, cluster, members }, chance) => {
  const former = await members.find(system.victim);
  if (chance) await members.kill(former);
  else await cluster.kube.delete(resources.pods, system.victim, { namespace: cluster.namespace });
  const member = await members.find(system.victim, former);
  await waitFor(cluster, `${member.name} to be ready`, () => member.isReady);
  return chance !== undefined;
};

const scale: Run = async (installation, chance) => {
  const { system, cluster, members } = installation;
  const { kube, namespace } = cluster;
  const scaleTo = (replicas: number) =>
    kube.patch(resources.statefulSets, system.scaled, { spec: { replicas } }, { namespace });
  if (system.spare) await apply(cluster, system.spare(cluster));
  const count = (await kube.get(resources.statefulSets, system.scaled, { namespace })).spec?.replicas ?? 0;
  await scaleTo(count + 1);
  const added = await members.find(`${system.scaled}-${count}`);
  const wasInterrupted = chance !== undefined && (await isCatchingUp(installation, added, chance));
  if (!wasInterrupted) await settle(cluster, system.lease);
  await scaleTo(count);
  await settle(cluster, system.lease);
  if (system.spare) await kube.delete(resources.statefulSets, system.scaled, { namespace });
  for (const { claim } of added.volumes) await kube.delete(resources.persistentVolumeClaims, claim, { namespace });
  return wasInterrupted;
};

/** The victim takes the lead. It then hands it back, or is killed. */
const failOver: Run = async ({ system, cluster, members }, chance) => {
  const switchTo = (pod = "") => cluster.coracle("switchover", system.name, "--to", pod).done;
  await switchTo(system.victim);
  await settle(cluster, system.lease);
  if (chance) await members.kill(await members.find(system.victim));
  else await switchTo(system.leader);
  return chance !== undefined;
};

export const verify: Run = ({ system, cluster }, chance) =>
  finishStep(cluster.coracle("verify", system.name), chance, /^Checking /m);

/** A trial restore in the agent's pod, which is interrupted by killing the agent. */
const verifyArchive: Run = async ({ system, cluster, members }, chance) => {
  const command = cluster.coracle("backups", system.name, "--verify");
  if (!(await finishStep(command, chance, /./))) return false;
  await members.kill(await members.find(`${system.name}-backup-agent`));
  return true;
};

export const compact: Run = ({ system, cluster }, chance) =>
  finishStep(cluster.coracle("compact", system.name), chance, /^Compact/m);

export const OPERATIONS: readonly Operation[] = [
  { name: "back up directly", run: backUpDirectly, appliesTo: ({ system }) => system.ownBackup !== undefined },
  { name: "back up", run: backUp },
  { name: "replace a disk", run: replaceDisk },
  { name: "restore", run: restore },
  { name: "fail over", run: failOver, appliesTo: ({ system }) => system.leader !== undefined },
  { name: "scale", run: scale },
  { name: "verify", run: verify },
  // Twice, or there would be too few restarts to see a trend in their times.
  { name: "restart", run: restart },
  { name: "restart", run: restart },
  { name: "verify the archive", run: verifyArchive },
  { name: "compact", run: compact, appliesTo: ({ canCompact }) => canCompact },
];
