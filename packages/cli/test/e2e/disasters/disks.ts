/** What happens to an installation's disks in the table of disasters: snapshots, losses, and clones as Velero makes them. */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { nameOf, resource, resources } from "@coracle/kube";
import { poll } from "@coracle/testing";
import type { PersistentVolume, PersistentVolumeClaim } from "kubernetes-types/core/v1.js";
import { moveManifest } from "../../../src/namespaces/move.ts";
import { Site, TIMEOUT_MS } from "./site.ts";

const volumes = resource<PersistentVolume>("v1", "persistentvolumes", { namespaced: false });
const claims = resources.persistentVolumeClaims;

/** In the order in which a clone gets them. */
const CLONED = [
  ["v1", "ServiceAccount", "serviceaccounts"],
  ["rbac.authorization.k8s.io/v1", "Role", "roles"],
  ["rbac.authorization.k8s.io/v1", "RoleBinding", "rolebindings"],
  ["v1", "ConfigMap", "configmaps"],
  ["v1", "Secret", "secrets"],
  ["coordination.k8s.io/v1", "Lease", "leases"],
  ["networking.k8s.io/v1", "NetworkPolicy", "networkpolicies"],
  ["v1", "Service", "services"],
  ["v1", "PersistentVolumeClaim", "persistentvolumeclaims"],
  ["apps/v1", "StatefulSet", "statefulsets"],
  ["apps/v1", "Deployment", "deployments"],
  ["batch/v1", "CronJob", "cronjobs"],
] as const;
/** Every namespace has its own. */
const BUILT_IN = ["default", "kube-root-ca.crt"];

interface Disk {
  readonly claim: string;
  readonly folder: string;
}

async function disksOf({ world: { kube }, namespace }: Site): Promise<Disk[]> {
  const { items } = await kube.list(volumes);
  return items
    .filter(({ spec, status }) => spec.claimRef?.namespace === namespace && status.phase === "Bound")
    .map(({ spec }) => ({ claim: spec.claimRef.name, folder: (spec.hostPath ?? spec.local).path }));
}

const isArchive = ({ world }: Site, { folder }: Disk): boolean => folder === join(world.coracle.home, "archive");

/** Copies all volumes, or `only` one, as of one moment, and resolves with a folder that has one for each PVC. */
export async function takeSnapshot(site: Site, only?: string): Promise<string> {
  const snapshot = await mkdtemp(join(site.world.coracle.home, "snapshot-"));
  const disks = (await disksOf(site)).filter((disk) => !isArchive(site, disk) && disk.claim === (only ?? disk.claim));
  const copies = disks.map(({ claim, folder }) => `cp -a '${folder}' '${snapshot}/${claim}'`);
  const pods = (await site.pods()).filter(({ spec }) =>
    spec.volumes?.some((volume) => disks.some(({ claim }) => claim === volume.persistentVolumeClaim?.claimName)),
  );
  const running = pods.filter(({ status }) => status.phase === "Running").map(nameOf);
  const pause = `coracle fault add pause namespace=${site.namespace} pods=${running}`;
  await site.ok([pause, ...copies, "coracle fault clear"].join(" && "));
  return snapshot;
}

/** Stops all members, changes their disks, those of members that are scaled away too, and starts them again. */
export async function strike(site: Site, change: (disk: Disk) => Promise<unknown>): Promise<void> {
  const { kube, subject } = site.world;
  const { namespace } = site;
  const { items } = await kube.list(resources.statefulSets, { namespace });
  const sets = items.filter((set) => subject.sets.test(nameOf(set)));
  const scale = (set, replicas) =>
    kube.patch(resources.statefulSets, nameOf(set), { spec: { replicas } }, { namespace });
  const untilMembers = (count: number) =>
    poll(
      async () => (await site.members()).length,
      (found) => (count === 0 ? found === 0 : found >= count),
      TIMEOUT_MS,
    );
  await Promise.all(sets.map((set) => scale(set, 0)));
  await untilMembers(0);
  const prefixes = sets.flatMap((set) => set.spec.volumeClaimTemplates.map((each) => `${nameOf(each)}-${nameOf(set)}`));
  const disks = (await disksOf(site)).filter(({ claim }) => prefixes.includes(claim.replace(/-\d+$/, "")));
  if (disks.length === 0) throw new TypeError(`${subject.sets} matches no StatefulSet with volumes.`);
  await Promise.all(disks.map(change));
  await Promise.all(sets.map((set) => scale(set, set.spec.replicas)));
  await untilMembers(1);
}

export async function empty({ folder }: Disk): Promise<void> {
  for (const name of await readdir(folder)) await rm(join(folder, name), { recursive: true });
}

/** As when nodes with local disks are reimaged: the PVCs stay. */
export const emptyDisks = (site: Site): Promise<void> => strike(site, empty);

export const deleteDisks = (site: Site): Promise<void> =>
  strike(site, async ({ claim }) => {
    const { world, namespace } = site;
    await world.kube.delete(claims, claim, { namespace });
    const names = async () => (await world.kube.list(claims, { namespace })).items.map(nameOf);
    await poll(names, (left) => !left.includes(claim), TIMEOUT_MS);
  });

export const revertDisks = (site: Site, snapshot: string): Promise<void> =>
  strike(site, async (disk) => {
    await empty(disk);
    await site.ok(`cp -a '${snapshot}/${disk.claim}/.' '${disk.folder}'`);
  });

/** Copies the objects and then the volumes into another namespace. The clone has the same destination for backups. */
export async function cloneOf(site: Site, namespace: string): Promise<Site> {
  const { kube, subject } = site.world;
  const lists = CLONED.map(async ([apiVersion, kind, plural]) => {
    const type = resource(apiVersion, plural);
    const { items } = await kube.list(type, { namespace: site.namespace });
    return items.map((item) => ({ type, object: asManifest({ ...item, apiVersion, kind }) }));
  });
  const objects = (await Promise.all(lists)).flat().filter(({ object }) => !BUILT_IN.includes(nameOf(object)));
  const [disks, snapshot] = [await disksOf(site), await takeSnapshot(site)];
  await kube.create(resources.namespaces, { metadata: { name: namespace } });
  for (const { type, object } of objects) {
    const moved = moveManifest(object, { from: site.namespace, to: namespace }, true);
    const copy = subject.cloneObject ? subject.cloneObject(moved) : moved;
    if (!copy) continue;
    const disk = object.kind === "PersistentVolumeClaim" && disks.find(({ claim }) => claim === nameOf(object));
    const folder = disk && (isArchive(site, disk) ? disk.folder : join(snapshot, disk.claim));
    if (folder) await createVolume(site, withVolumeName(copy), folder);
    await kube.create(type, folder ? withVolumeName(copy) : copy, { namespace });
  }
  return Object.assign(new Site(site.world, namespace), { marks: site.marks });
}

/** Leaves out what the cluster has added. */
function asManifest({ metadata: { name, namespace, labels, annotations = {} }, status: _, ...rest }) {
  const isToken = rest.type === "kubernetes.io/service-account-token";
  const own = Object.entries(annotations).filter(([key]) => !/^(pv|volume)\.|service-account\.uid$/.test(key));
  const metadata = { name, namespace, labels, annotations: Object.fromEntries(own) };
  return { ...rest, metadata, ...(isToken && { data: undefined }) };
}

export function withVolumeName(claim: PersistentVolumeClaim): PersistentVolumeClaim {
  return { ...claim, spec: { ...claim.spec, volumeName: `${claim.metadata.namespace}-${claim.metadata.name}` } };
}

export async function createVolume({ world }: Site, claim: PersistentVolumeClaim, path: string): Promise<void> {
  const { name, namespace } = claim.metadata;
  const { accessModes, storageClassName, resources: size, volumeName } = claim.spec;
  await world.kube.create(volumes, {
    metadata: { name: volumeName },
    spec: { accessModes, storageClassName, capacity: size.requests, hostPath: { path }, claimRef: { name, namespace } },
  });
}
