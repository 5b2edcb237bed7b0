/** Reads Kubernetes objects and their logs. */
import { text } from "node:stream/consumers";
import { isKubeError, type KubeClient, type KubeErrorCode, type LogOptions, resource } from "@coracle/kube";
import type { Node, Pod } from "kubernetes-types/core/v1.js";

export const nodes = resource<Node>("v1", "nodes", { namespaced: false });

/** For `catch`: turns the API's errors with these codes into undefined, and throws any other error again. */
export const ignoring =
  (...codes: KubeErrorCode[]) =>
  (error: unknown): undefined => {
    if (!isKubeError(error, ...codes)) throw error;
  };

/** The object's condition of this type, if it is true. */
export const trueCondition = <T extends { readonly type: string; readonly status: string }>(
  { status }: { readonly status?: { readonly conditions?: readonly T[] } },
  type: string,
): T | undefined => status?.conditions?.find((each) => each.type === type && each.status === "True");

export const selectorText = (labels: Readonly<Record<string, string>> = {}): string =>
  Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(",");

/** The container that kubectl would also choose. */
export const mainContainer = (pod: Pod): string =>
  pod.metadata?.annotations?.["kubectl.kubernetes.io/default-container"] ?? pod.spec?.containers[0]?.name ?? "";

export const readLog = async (kube: KubeClient, pod: string, options: LogOptions): Promise<string> =>
  text(await kube.logs(pod, options));
