/**
 * Finds the permissions that the user lacks for applying the systems. Uses SelfSubjectAccessReview, which stores
 * nothing.
 */
import type { KubeClient, Resource } from "@coracle/kube";
import type { SystemDeployment } from "../deployment/deployment.ts";

interface Permission {
  readonly verb: string;
  readonly resource: Pick<Resource, "group" | "plural">;
  readonly namespace: string;
}

const VERBS = ["get", "create", "patch"];
const EVERYTHING: Permission = { verb: "*", resource: { group: "*", plural: "*" }, namespace: "" };
const CONCURRENCY = 10;

/** Returns phrases such as `create statefulsets in kvstore`. */
export async function missingRights(
  kube: KubeClient,
  deployments: readonly SystemDeployment[],
): Promise<readonly string[]> {
  if (await isAllowed(kube, EVERYTHING)) return [];
  const rights = new Map<string, Permission>();
  for (const { resource, namespace } of deployments.flatMap(({ items }) => items))
    for (const verb of VERBS)
      rights.set(`${verb} ${resource.plural}${namespace && ` in ${namespace}`}`, { verb, resource, namespace });
  const missing: string[] = [];
  const queue = [...rights];
  const worker = async (): Promise<void> => {
    for (let next = queue.shift(); next; next = queue.shift())
      if (!(await isAllowed(kube, next[1]))) missing.push(next[0]);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, worker));
  return missing.sort();
}

async function isAllowed(kube: KubeClient, { verb, resource, namespace }: Permission): Promise<boolean> {
  const resourceAttributes = { verb, group: resource.group, resource: resource.plural, namespace };
  const review = await kube.raw<{ readonly status?: { readonly allowed?: boolean } }>({
    method: "POST",
    path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
    body: { apiVersion: "authorization.k8s.io/v1", kind: "SelfSubjectAccessReview", spec: { resourceAttributes } },
  });
  return review.status?.allowed === true;
}
