/** Decides which volumes and files a fault may change, and keeps it away from the last copy of the data. */
import { rmSync } from "node:fs";
import { join, normalize } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { ProcessControl } from "../../kubelet/types.ts";
import { KEEP_ANNOTATION } from "../../machinery/fault-spec/api.ts";
import type { Registry, Stored } from "../../machinery/types.ts";
import { FaultError } from "../errors.ts";
import { qualifiedNameOf, refOf } from "../targets.ts";
import { matcherOf, type NameFilter, type Volume } from "./tree.ts";

/** The usual names of keys, wallets and a validator's sign state. No other member has a copy of them. */
const ALWAYS_KEPT = [
  ...["*.key", "*.pem", "*-key", "*_key.json", "*keystore*", "keyring*"],
  ...["*wallet*", "priv_validator*", "*sign-state*"],
];

/** Matches what must not be damaged. A pattern may also begin with the path at which its volume is mounted. */
export function keptFilesOf({ metadata, spec }: Pod, more: readonly string[] = []): NameFilter {
  const given = [...(metadata?.annotations?.[KEEP_ANNOTATION]?.split(",") ?? []), ...more];
  const mounts = spec?.containers.flatMap(({ volumeMounts = [] }) => volumeMounts) ?? [];
  const inVolumes = mounts.flatMap(({ name, mountPath, subPath = "" }) =>
    given
      .map((pattern) => `${pattern.trim()}/`)
      .filter((pattern) => pattern.startsWith(join(mountPath, "/")))
      .map((pattern) => join(name, subPath, pattern.slice(mountPath.length))),
  );
  return matcherOf([...ALWAYS_KEPT, ...given, ...inVolumes]);
}

export class FaultVolumes {
  /** Holds the snapshots of `old-volume`. */
  readonly snapshotDir: string;
  /** Two faults must not stop the same pod at once, or each take the other's pod for the intact copy. */
  readonly exclusively = createSerialQueue();
  readonly #registry: Pick<Registry, "list">;
  readonly #processes: Pick<ProcessControl, "volumesOf" | "programsOf">;
  readonly #clusterDir: string;
  /** By the name of the fault that has damaged them. */
  readonly #damaged = new Map<string, readonly Volume[]>();

  /** Removes the snapshots of an earlier run. */
  constructor(registry: Pick<Registry, "list">, processes: ProcessControl, clusterDir: string) {
    this.#registry = registry;
    this.#processes = processes;
    this.#clusterDir = clusterDir;
    this.snapshotDir = join(clusterDir, "fault-snapshots");
    rmSync(this.snapshotDir, { recursive: true, force: true });
  }

  /**
   * The named volume; by default the pod's claims or, if it has none, its emptyDirs. Never a folder of the user's
   * machine, or one that another pod writes to. Throws FaultError if none is left.
   */
  of(pod: Stored<Pod>, name?: string): Volume[] {
    const volumes = this.#ownVolumes(pod, name);
    if (volumes.length > 0) return volumes;
    throw new FaultError(
      "no-target",
      `${qualifiedNameOf(pod)} has no volume ${name === undefined ? "" : `${name} `}that a fault may change: a claim that the cluster has provisioned, or an emptyDir, which no other pod uses.`,
    );
  }

  #ownVolumes(pod: Stored<Pod>, wanted?: string): Volume[] {
    const declared = (pod.spec?.volumes ?? []).filter(({ name }) => name === (wanted ?? name));
    const claims = declared.filter((volume) => volume.persistentVolumeClaim ?? volume.ephemeral);
    const names = (claims.length > 0 ? claims : declared.filter(({ emptyDir }) => emptyDir)).map(({ name }) => name);
    const shared = this.#othersOf(pod).flatMap((other) => this.#writable(other).map(({ hostPath }) => hostPath));
    return this.#writable(pod).filter(
      ({ name, hostPath }) =>
        names.includes(name) && normalize(hostPath).startsWith(`${this.#clusterDir}/`) && !shared.includes(hostPath),
    );
  }

  #writable(pod: Stored<Pod>): Volume[] {
    return this.#processes.volumesOf(refOf(pod)).filter(({ isReadOnly }) => !isReadOnly);
  }

  #othersOf({ metadata }: Stored<Pod>): Stored<Pod>[] {
    return this.#registry
      .list("pods", { namespace: metadata.namespace ?? "" })
      .filter((pod) => pod.metadata.uid !== metadata.uid && this.#processes.programsOf(refOf(pod)) !== "not-running");
  }

  /** Returns the other pods with the same data. Throws FaultError unless one of them is ready and undamaged. */
  requireCopies(pod: Stored<Pod>, names: readonly string[] | undefined): Stored<Pod>[] {
    const copies = this.#othersOf(pod)
      .filter((other) => (names ? names.includes(other.metadata.name) : areReplicas(pod, other)))
      .filter((other) => this.#writable(other).length > 0);
    const doubts = copies.map((copy) => this.#doubtAbout(copy));
    if (doubts.includes(undefined)) return copies;
    const advice = doubts.join(" ") || "No other pod with the same data is known to run. Name them in copies.";
    throw new FaultError("no-target", `${qualifiedNameOf(pod)} may hold the last intact copy of its data. ${advice}`);
  }

  #doubtAbout(pod: Stored<Pod>): string | undefined {
    const { name, deletionTimestamp } = pod.metadata;
    const paths = this.#writable(pod).map(({ hostPath }) => hostPath);
    for (const [fault, volumes] of this.#damaged)
      if (volumes.some(({ hostPath }) => paths.includes(hostPath)))
        return `${name} was damaged by ${fault}; that fault ends when the pod reports its repair, or when you clear it.`;
    const isReady = pod.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True");
    return isReady && deletionTimestamp === undefined ? undefined : `${name} is not ready.`;
  }

  /** A pod can be ready without knowing of its damage. So it counts as no copy until the returned function is called. */
  markDamaged(fault: string, volumes: readonly Volume[]): () => void {
    this.#damaged.set(fault, volumes);
    return () => void this.#damaged.delete(fault);
  }
}

const ownerOf = ({ metadata }: Pod) => metadata?.ownerReferences?.find(({ controller }) => controller)?.uid;
const shardOf = ({ metadata }: Pod) => metadata?.labels?.["coracle.dev/shard"];

const areReplicas = (pod: Pod, other: Pod): boolean =>
  ownerOf(pod) !== undefined && ownerOf(pod) === ownerOf(other) && shardOf(pod) === shardOf(other);
