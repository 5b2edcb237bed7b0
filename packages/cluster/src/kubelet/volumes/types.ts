/** The types with which the kubelet sets up a pod's volumes. */
import type { ConfigMap, PersistentVolume, PersistentVolumeClaim, Pod, Secret } from "kubernetes-types/core/v1.js";
import type { IssuedToken } from "../../machinery/token-request.ts";
import type { NodeCapacity, PodAddresses } from "../downward-api.ts";

export interface VolumeSources {
  configMap(namespace: string, name: string): ConfigMap | undefined;
  secret(namespace: string, name: string): Secret | undefined;
  claim(namespace: string, name: string): PersistentVolumeClaim | undefined;
  volume(name: string): PersistentVolume | undefined;
  /** Where the volume's data is on this machine. Undefined if it is not on this machine. */
  pathOf(volume: PersistentVolume): string | undefined;
  /** The folder with the image's files. Throws if there is none. */
  imageFiles(image: string): string;
  token(pod: Pod, audience: string | undefined, expirationSeconds: number): Promise<IssuedToken>;
  readonly caPem: string;
  /** The cluster's folder. Anything outside it belongs to somebody else, so its owner is not changed. */
  readonly clusterDir: string;
  readonly node: NodeCapacity;
}

export interface MountedVolume {
  readonly name: string;
  readonly hostPath: string;
  readonly isFile: boolean;
  readonly isReadOnly: boolean;
}

export interface VolumeContext {
  readonly pod: Pod;
  readonly addresses: PodAddresses;
  readonly sources: VolumeSources;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** A file of a volume, by its relative path. */
export interface ProjectedFile {
  readonly content: Buffer | string;
  readonly mode: number;
}

export interface Projection {
  readonly files: ReadonlyMap<string, ProjectedFile>;
  /** When the content must be renewed even if its sources have not changed, as for tokens. Otherwise Infinity. */
  readonly refreshAt: number;
}
