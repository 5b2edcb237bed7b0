/** The state that the kubelet shares among its pods, and the sources of their variables and volumes. */
import { totalmem } from "node:os";
import { join } from "node:path";
import type { Pod } from "kubernetes-types/core/v1.js";
import { pathOf } from "../controllers/volumes/folders.ts";
import type { NodeCapacity } from "./downward-api.ts";
import type { EnvFiles } from "./env/env-file.ts";
import type { EnvironmentSources } from "./env/environment.ts";
import { filesOfImage, type ImageOptions } from "./images/resolve.ts";
import type { Isolation } from "./isolation/types.ts";
import { cpuCount } from "./nodes.ts";
import type { KubeletOptions, KubeletTiming } from "./options.ts";
import type { PodAddressPool } from "./pod-addresses.ts";
import type { VolumeSources } from "./volumes/types.ts";

export interface KubeletHost {
  readonly options: KubeletOptions;
  readonly timing: KubeletTiming;
  readonly isolation: Isolation;
  readonly images: ImageOptions;
  readonly addresses: PodAddressPool;
  /** The folder that contains the folders of all pods. */
  readonly podsFolder: string;
  /** The address of a pod's node. */
  hostIP(pod: Pod): string;
}

const nodeCapacity = (): NodeCapacity => ({ cpu: String(cpuCount()), memory: String(totalmem()) });

export const environmentSources = (
  { registry, apiServer }: KubeletOptions,
  namespace: string,
  files: EnvFiles,
): EnvironmentSources => ({
  configMap: (name) => registry.get("configmaps", namespace, name),
  secret: (name) => registry.get("secrets", namespace, name),
  services: () => registry.list("services", { namespace }),
  files,
  apiServer,
  node: nodeCapacity(),
});

export const volumeSources = ({ registry, issueToken, caPem, dir, images }: KubeletOptions): VolumeSources => ({
  configMap: (namespace, name) => registry.get("configmaps", namespace, name),
  secret: (namespace, name) => registry.get("secrets", namespace, name),
  claim: (namespace, name) => registry.get("persistentvolumeclaims", namespace, name),
  volume: (name) => registry.get("persistentvolumes", "", name),
  pathOf: (volume) => pathOf(join(dir, "volumes"), volume),
  imageFiles: (image) => filesOfImage(image, images),
  token: ({ metadata, spec }, audience, expirationSeconds) =>
    issueToken({
      namespace: metadata?.namespace ?? "",
      serviceAccount: spec?.serviceAccountName ?? "default",
      pod: metadata?.name ?? "",
      ...(audience && { audiences: [audience] }),
      expirationSeconds,
    }),
  caPem,
  clusterDir: dir,
  node: nodeCapacity(),
});
