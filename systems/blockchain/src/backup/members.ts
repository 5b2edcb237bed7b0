/** Finds the nodes by their StatefulSets and PVCs. One that was scaled away still has its chain and its wallets. */
import { randomUUID } from "node:crypto";
import type { Readable } from "node:stream";
import { type BackupContext, claimOf, readOutput, replicasOf, volumePodOf, withPod, workloadOf } from "@coracle/backup";
import { ignoreExisting, nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { PersistentVolumeClaim, Pod } from "kubernetes-types/core/v1.js";
import { BlockchainError } from "../errors.ts";
import { isOwn, ownName, type Scope } from "../names.ts";

export const CONTAINER = "blockchain-node";
/** On a StatefulSet that a restore has stopped, if that restore replaces the chain. */
export const CHAIN_ANNOTATION = "coracle.dev/restoring-chain";

export interface Member {
  /** The name of its pod. */
  readonly name: string;
  readonly set: StatefulSet;
  readonly ordinal: number;
  readonly pod: Pod | undefined;
  /** The names of its PVCs that have a volume, by the names of their templates. */
  readonly claims: Readonly<Record<string, string>>;
}

/** Whether an interrupted restore may have left the volumes with different chains. */
export const mayHaveMixedChains = (members: readonly Member[]): boolean =>
  members.some(({ set }) => set.spec?.replicas === 0 && set.metadata?.annotations?.[CHAIN_ANNOTATION] !== undefined);

/** A restore of wallets starts their nodes, and the longest of the chains would win. */
export function refuseMixedChains(members: readonly Member[]): void {
  if (!mayHaveMixedChains(members)) return;
  throw new BlockchainError(
    "refused",
    "A restore of the chain was interrupted, so the nodes may have different chains. Nothing was changed. First finish it: restore a whole backup, without --only.",
  );
}

export const isScaledAway = ({ set, ordinal }: Member): boolean => ordinal >= replicasOf(workloadOf(set));

export const isRunning = ({ pod }: Member): boolean =>
  pod?.status?.containerStatuses?.some(({ name, state }) => name === CONTAINER && state?.running) ?? false;

export const isWalletClaim = (name: string): boolean => /^(miner|webserver)-wallets-/.test(name);

const templatesOf = (set: StatefulSet): readonly PersistentVolumeClaim[] => set.spec?.volumeClaimTemplates ?? [];

/** Leaves out the PVCs that never had a volume, and those of other installations. */
export async function usedClaims(context: BackupContext): Promise<readonly PersistentVolumeClaim[]> {
  const { kube, namespace } = context;
  const { items } = await kube.list(resources.persistentVolumeClaims, { namespace });
  return items.filter((claim) => claim.status?.phase !== "Pending" && isOwnClaim(context, claim));
}

/** A PVC outlives its StatefulSet, and has only the labels of its selector. An overlay's `namePrefix` changes no label. */
function isOwnClaim({ installation = "blockchain" }: Scope, claim: PersistentVolumeClaim): boolean {
  const [, kind, prefix] = /^(miner|webserver)-(?:data|wallets)-(.+)-\1-\d+$/.exec(nameOf(claim)) ?? [];
  const isNamed = prefix !== undefined && claim.metadata?.labels?.app !== kind;
  return installation === (isNamed ? prefix : "blockchain");
}

export async function findMembers(context: BackupContext): Promise<readonly Member[]> {
  const { kube, namespace } = context;
  const { items: sets } = await kube.list(resources.statefulSets, { namespace });
  const { items: pods } = await kube.list(resources.pods, { namespace });
  const claims = (await usedClaims(context)).map(nameOf);
  return sets
    .filter((set) => isOwn(context, set))
    .filter(({ spec }) => spec?.template.spec?.containers.some(({ name }) => name === CONTAINER))
    .flatMap((set) => membersOf(set, pods, claims));
}

function membersOf(set: StatefulSet, pods: readonly Pod[], claims: readonly string[]): readonly Member[] {
  const templates = templatesOf(set).map(nameOf);
  const pattern = new RegExp(`^(?:${templates.join("|")})-${nameOf(set)}-(\\d+)$`);
  const withVolumes = claims.flatMap((claim) => pattern.exec(claim)?.[1] ?? []).map(Number);
  return [...new Set([...Array(replicasOf(workloadOf(set))).keys(), ...withVolumes])].map((ordinal) => {
    const name = `${nameOf(set)}-${ordinal}`;
    const own = templates.filter((template) => claims.includes(`${template}-${name}`));
    return {
      name,
      set,
      ordinal,
      pod: pods.find((pod) => nameOf(pod) === name),
      claims: Object.fromEntries(own.map((template) => [template, `${template}-${name}`])),
    };
  });
}

/** Creates the PVCs that the member lacks, as its StatefulSet would. */
export async function withAllClaims({ kube, namespace }: BackupContext, member: Member): Promise<Member> {
  const { set, ordinal } = member;
  const claims: Record<string, string> = {};
  for (const template of templatesOf(set)) {
    const claim = claimOf({ ...set, spec: { ...set.spec!, volumeClaimTemplates: [template] } }, ordinal);
    await kube.create(resources.persistentVolumeClaims, claim, { namespace }).catch(ignoreExisting);
    claims[nameOf(template)] = nameOf(claim);
  }
  return { ...member, claims };
}

/** Calls `work` with the name of a temporary pod that has the member's volumes and settings, and runs no node. */
export const withVolumePod = <T>(
  context: BackupContext,
  member: Member,
  work: (pod: string) => Promise<T>,
): Promise<T> => withPod(context, idlePodOf(context, member), work);

export const VOLUME_POD_APP = "blockchain-volumes";

function idlePodOf(scope: Scope, { name, set, pod, claims }: Member): Pod {
  const idle = volumePodOf(set, ownName(scope, VOLUME_POD_APP));
  const claimed = Object.entries(claims).map(([name, claimName]) => ({ name, persistentVolumeClaim: { claimName } }));
  const volumes = [...claimed, ...(idle.spec?.volumes ?? []).filter(({ emptyDir }) => emptyDir)];
  const containers = (idle.spec?.containers ?? []).map(({ volumeMounts = [], ...container }) => ({
    ...container,
    volumeMounts: volumeMounts.filter((mount) => volumes.some((volume) => volume.name === mount.name)),
  }));
  // A pod that crashes keeps its volumes attached to its machine.
  const nodeName = pod?.spec?.nodeName;
  return {
    ...idle,
    metadata: { ...idle.metadata, name: `${name}-volumes-${randomUUID().slice(0, 5)}` },
    spec: { ...idle.spec, ...(nodeName && { nodeName }), initContainers: [], containers, volumes },
  };
}

/** Resolves with what the command has printed. */
export async function runIn(
  context: BackupContext,
  name: string,
  command: readonly string[],
  input?: Readable,
): Promise<string> {
  const result = await readOutput(context, { name, container: CONTAINER }, command, input);
  requireSuccess(name, result);
  return result.stdout.trim();
}

export function requireSuccess(
  pod: string,
  { code, stderr }: { readonly code: number; readonly stderr: string },
): void {
  if (code === 0) return;
  const reason = stderr.includes("unknown command")
    ? "Its release has no backups. Upgrade the image first."
    : stderr.trim() || `The command ended with code ${code}.`;
  throw new BlockchainError("failed", `${pod}: ${reason}`);
}
