/** Finds the resource that serves a kind. Asks the server once for each group version. */
import { isKubeError, type KubeClient, type Resource } from "@coracle/kube";
import { CliError } from "../errors.ts";

interface ResourceList {
  readonly resources: readonly { readonly name: string; readonly kind: string; readonly namespaced: boolean }[];
}

export type ResourceFinder = (object: { readonly apiVersion: string; readonly kind: string }) => Promise<Resource>;

export function resourceFinder(kube: KubeClient): ResourceFinder {
  const lists = new Map<string, Promise<ResourceList>>();
  const list = (apiVersion: string): Promise<ResourceList> => {
    const cached = lists.get(apiVersion);
    if (cached) return cached;
    const path = apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
    const requested = kube.raw<ResourceList>({ method: "GET", path });
    lists.set(apiVersion, requested);
    return requested;
  };
  return async ({ apiVersion, kind }) => {
    const { resources } = await list(apiVersion).catch((cause) => {
      if (!isKubeError(cause, "not-found")) throw cause;
      throw new CliError(`This cluster does not serve ${apiVersion} (for kind ${kind}): ${(cause as Error).message}`, {
        cause,
      });
    });
    const found = resources.find((resource) => resource.kind === kind && !resource.name.includes("/"));
    if (!found)
      throw new CliError(
        `This cluster has no kind ${kind} in ${apiVersion}. Check kind and apiVersion for typing errors.`,
      );
    const [version = "", group = ""] = apiVersion.split("/").reverse();
    return { group, version, plural: found.name, namespaced: found.namespaced };
  };
}
