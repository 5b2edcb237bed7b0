/** Tells from an object's labels and annotations which tool keeps it as it is. Pure. */

import { nameOr } from "@coracle/base/quote";
import type { KubeObject } from "@coracle/kube";

export const helmReleaseOf = ({ metadata }: KubeObject): string | undefined =>
  metadata?.annotations?.["meta.helm.sh/release-name"] ?? metadata?.labels?.["app.kubernetes.io/instance"];

export const RENDERED_CHART = "a rendered Helm chart";

/** As words for a sentence. Undefined if the object is the user's own, or that of `coracle up`. */
export function managerOf({ metadata }: KubeObject): string | undefined {
  const marks = { ...metadata?.labels, ...metadata?.annotations };
  const isArgo = metadata?.managedFields?.some(({ manager }) => manager?.startsWith("argocd"));
  if (isArgo || marks["argocd.argoproj.io/tracking-id"] || marks["argocd.argoproj.io/instance"]) return "Argo CD";
  if (marks["kustomize.toolkit.fluxcd.io/name"] || marks["helm.toolkit.fluxcd.io/name"]) return "Flux";
  const release = marks["meta.helm.sh/release-name"];
  if (release) return `the Helm release ${nameOr(release, "with a malformed name")}`;
  return marks["app.kubernetes.io/managed-by"] === "Helm" ? RENDERED_CHART : undefined;
}
