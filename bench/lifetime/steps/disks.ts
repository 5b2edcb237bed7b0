/** What happens to the members' volumes: they are copied, emptied, put back, or damaged. */
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { syncPath } from "@coracle/base/files";
import { openWal } from "@coracle/wal";
import { inject, removeFault } from "../../../packages/cli/dist/faults/faults.js";
import { VOLUMES } from "../members.ts";
import { attempt } from "./commands.ts";
import { type Expectation, NOTHING } from "./ledger.ts";
import type { Life, Loss, Snapshot } from "./life.ts";
import type { Member, Site } from "./site.ts";
import { readOwners } from "./stores.ts";

interface Disk {
  readonly ordinal: number;
  readonly folder: string;
}

async function disksOf({ cluster, system }: Site): Promise<Disk[]> {
  const { items } = await cluster.kube.list(VOLUMES);
  return items.flatMap(({ spec, status }) => {
    const ordinal = new RegExp(`^data-${system}-(\\d+)$`).exec(spec?.claimRef?.name ?? "")?.[1];
    return ordinal && status?.phase === "Bound" && spec?.claimRef?.namespace === cluster.namespace
      ? { ordinal: Number(ordinal), folder: spec?.hostPath?.path ?? "" }
      : [];
  });
}

/** Node.js's own copy would fill the holes of sparse files. */
const copy = (from: string, to: string) => promisify(execFile)("cp", ["-a", `${from}/.`, to]);

async function replaceContent({ folder }: Disk, saved: string | undefined): Promise<void> {
  for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
  if (saved && existsSync(saved)) await copy(saved, folder);
  await syncPath(folder);
}

/** A disk that the snapshot lacks stays empty. */
const revert = (disk: Disk, snapshot: Snapshot | undefined): Promise<void> =>
  replaceContent(disk, snapshot && join(snapshot.folder, String(disk.ordinal)));

export async function withFault(
  site: Site,
  kind: string,
  members: readonly Member[] | undefined,
  work: () => Promise<unknown>,
  more = {},
) {
  const { kube, namespace } = site.cluster;
  const pods = members?.map(({ name }) => name);
  site.record("fault", `${kind} ${pods ?? ""}`);
  await inject(kube, kind, { kind, namespace, pods, ...more });
  await work();
  await removeFault(kube, kind);
}

/** Stops the members from the ordinal `first` on. `change` gets their disks, but none of those that have no pod. */
async function whileStopped(site: Site, change: (disks: readonly Disk[]) => Promise<unknown>, first = 0) {
  const count = await site.replicas();
  await site.scale(first);
  await site.waitFor("the members to stop", () => site.members.length === first);
  await change((await disksOf(site)).filter(({ ordinal }) => ordinal >= first && ordinal < count));
  await site.scale(count);
}

/** Resolves with the function that copies the disks. Call that while nothing writes to them. */
async function prepareSnapshot({ site, snapshots }: Life): Promise<() => Promise<void>> {
  const [folder, shardOf] = [mkdtempSync(join(site.cluster.home, "snapshot-")), await readOwners(site)];
  const fromMs = Date.now();
  return async () => {
    for (const disk of await disksOf(site)) await copy(disk.folder, join(folder, String(disk.ordinal)));
    snapshots.push({ folder, shardOf, fromMs, toMs: Date.now() });
  };
}

export async function takeSnapshot(life: Life, isCold: boolean): Promise<void> {
  const [{ site }, copyAll] = [life, await prepareSnapshot(life)];
  await (isCold ? whileStopped(site, copyAll) : withFault(site, "pause", site.members, copyAll));
}

/** The member crashes, and comes back with the snapshot's disk, or an empty one. */
export async function revertOne(life: Life, ordinal: number, snapshot?: Snapshot): Promise<void> {
  const { site } = life;
  if (snapshot) life.damages.count++;
  const member = site.members[ordinal] as Member;
  const disk = (await disksOf(site)).find((each) => each.ordinal === ordinal) as Disk;
  await withFault(site, "pause", [member], () => revert(disk, snapshot).then(() => site.deletePod(member, 1)));
}

/** They crash, and come back with empty disks. */
export async function emptyDisks(site: Site, members: readonly Member[]): Promise<void> {
  const disks = await disksOf(site);
  await withFault(site, "pause", members, async () => {
    for (const disk of disks)
      if (members.some(({ name }) => name.endsWith(`-${disk.ordinal}`))) await revert(disk, undefined);
    await Promise.all(members.map((member) => site.deletePod(member, 1)));
  });
}

/** Just so many members lose their disks that the others are no majority. */
export async function emptyMost(life: Life, first: number): Promise<void> {
  const { members } = life.site;
  await emptyDisks(life.site, [...members, ...members].slice(first, first + Math.ceil(members.length / 2)));
  life.loss = { choice: "restore", remains: [NOTHING], covers: undefined };
}

/** The member crashes, and comes back with a copy of another's disk, as after a mistake in restoring a volume. */
export async function copyOne({ site }: Life, ordinal: number, from: number): Promise<void> {
  const disks = await disksOf(site);
  const [source, target] = [from, ordinal].map((wanted) => disks.find((each) => each.ordinal === wanted) as Disk);
  const members = [ordinal, from].map((each) => site.members[each] as Member);
  await withFault(site, "pause", members, async () => {
    await replaceContent(target as Disk, source?.folder);
    await site.deletePod(members[0] as Member, 1);
  });
}

interface Reversion {
  /** Default: empty disks. */
  readonly snapshot?: Snapshot | undefined;
  /** Default: all. */
  readonly shard?: number;
  /** Whether the disks that are replaced become the newest snapshot. */
  readonly keepsReplaced?: boolean;
}

/** The disks of all members, or of one shard's, are put back to the snapshot, or emptied. */
export async function revertAll(
  life: Life,
  choice: Loss["choice"],
  { snapshot, shard, keepsReplaced }: Reversion = {},
) {
  const { site, ledger, hasGuard } = life;
  const shardOf = await readOwners(site);
  const perShard = site.members.filter((member) => member.shard === 0).length;
  const isStruck = ({ ordinal }: Disk) => shard === undefined || Math.floor(ordinal / perShard) === shard;
  const keep = keepsReplaced ? await prepareSnapshot(life) : undefined;
  const strike = async (disks: readonly Disk[]): Promise<void> => {
    await keep?.();
    await Promise.all(disks.filter(isStruck).map((disk) => revert(disk, snapshot)));
  };
  // The other shard goes on, if the StatefulSet can do that. The guard would undo such a scale-down.
  await whileStopped(site, strike, hasGuard ? 0 : (shard ?? 0) * perShard);
  // A key whose slot has moved since the snapshot may be gone altogether.
  const withMoves =
    (expectation: Expectation): Expectation =>
    (key) =>
      snapshot?.shardOf(key) === shardOf(key) ? expectation(key) : [...expectation(key), undefined];
  life.loss = {
    choice,
    remains: snapshot ? ledger.during(snapshot).map(withMoves) : [NOTHING],
    covers: shard === undefined ? undefined : (key) => shardOf(key) === shard,
  };
}

/** `verify` has the member read the damage. It fails then, unless the repair is over by that time. */
export function flipBit(life: Life, ordinal: number, seed: number): Promise<void> {
  const { site } = life;
  life.damages.count++;
  const verify = () => attempt(life, ["verify", site.system, "--timeout", "20"]);
  return withFault(site, "bit-flip", [site.members[ordinal] as Member], verify, { seed });
}

/** Appends an entry that kvstore can't decode to the longest logs. Its header is that of the entry before it. */
export const appendBadEntry = ({ site }: Life): Promise<void> =>
  whileStopped(site, async (disks) => {
    const logs = await Promise.all(disks.map(({ folder }) => openWal({ dir: join(folder, "log/log") })));
    const lastIndex = Math.max(...logs.map((log) => log.lastIndex));
    for (const log of logs) {
      const [last] = log.lastIndex === lastIndex ? await log.read(lastIndex, 1) : [];
      if (last) await log.append([Buffer.alloc(27, 0xff).fill(0, 0, 1).fill(last.subarray(1, 7), 1, 7)]);
      await log.close();
    }
  });
