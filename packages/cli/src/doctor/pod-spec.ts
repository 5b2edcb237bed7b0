import type { PodSpec } from "kubernetes-types/core/v1.js";
import type { Manifest } from "../objects/manifests.ts";

interface Workload {
  readonly spec?: { readonly template?: { readonly spec?: PodSpec }; readonly jobTemplate?: Workload };
}

/** The pod that a manifest describes or has a template of. Undefined for other objects. */
export function podSpecOf(object: Manifest): PodSpec | undefined {
  const { spec } = object as Workload;
  return object.kind === "Pod" ? (spec as PodSpec | undefined) : (spec?.jobTemplate?.spec ?? spec)?.template?.spec;
}
