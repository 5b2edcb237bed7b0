import type { Pod } from "kubernetes-types/core/v1.js";

/** The container that kubectl would also choose. */
export const mainContainer = (pod: Pod): string =>
  pod.metadata?.annotations?.["kubectl.kubernetes.io/default-container"] ?? pod.spec?.containers[0]?.name ?? "";
