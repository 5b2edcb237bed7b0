/** The memory limit of a container, and how a Node.js program is told of it. */
import type { Pod } from "kubernetes-types/core/v1.js";
import { quantityValue } from "../../machinery/quantity.ts";

export interface WithMemoryLimit {
  readonly resources?: { readonly limits?: { readonly memory?: string } };
}

/** In bytes. Undefined if there is none, which is also what 0 means. */
export function memoryLimitIn(limited: WithMemoryLimit | undefined): number | undefined {
  const limit = limited?.resources?.limits?.memory;
  return quantityValue(limit ?? 0) || undefined;
}

export function containerLimitOf({ spec }: Pod, name: string): number | undefined {
  const all = [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];
  return memoryLimitIn(all.find((each) => each.name === name) as WithMemoryLimit | undefined);
}

/** The limit of the container in bytes, or else that of the whole pod. Undefined if there is none. */
export const memoryLimitOf = (pod: Pod, name: string): number | undefined =>
  containerLimitOf(pod, name) ?? memoryLimitIn(pod.spec as WithMemoryLimit | undefined);

/**
 * The option that tells a Node program its memory limit. Otherwise Node would use the limit of its cgroup, which here
 * is the whole machine, and its heap could grow far too large. In a container, Node itself would choose half of the
 * limit.
 */
export function heapOption(limitBytes: number | undefined, nodeOptions: string): string | undefined {
  if (limitBytes === undefined || nodeOptions.includes("--max-old-space-size")) return undefined;
  return `--max-old-space-size=${Math.max(MIN_HEAP_MIB, Math.floor(limitBytes / 2 / 1024 / 1024))}`;
}

const MIN_HEAP_MIB = 32;
