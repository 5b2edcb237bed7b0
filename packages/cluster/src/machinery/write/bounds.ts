/** The admission checks that run after validation: LimitRanger's bounds, then ResourceQuota, as in kube-apiserver. */

import { claimLimitErrors, podLimitErrors } from "../kinds/limit-range/bounds.ts";
import { quotaViolationOf, withoutOverdue } from "../kinds/resource-quota/quota.ts";
import { forbiddenObject } from "../resources/errors.ts";
import type { WriteContext } from "../resources/kind.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject } from "../types.ts";

/** Throws Forbidden if a new object exceeds a LimitRange or ResourceQuota of its namespace. */
export function checkLimitsAndQuotas(resource: ResourceInfo, object: ApiObject, context: WriteContext): void {
  const { namespace = "", name = "" } = object.metadata ?? {};
  if (!resource.namespaced) return;
  const errors = context.listLatest("limitranges", namespace).flatMap((range) => limitErrors(resource, object, range));
  if (errors.length > 0)
    throw forbiddenObject(resource, name, errors.length === 1 ? (errors[0] as string) : `[${errors.join(", ")}]`);
  checkQuotas(resource, object, context);
}

/** Throws Forbidden if a quota has no room for a new object, or for what a changed object asks for in addition. */
export function checkQuotas(resource: ResourceInfo, object: ApiObject, context: WriteContext, old?: ApiObject): void {
  const { namespace = "", name = "" } = object.metadata ?? {};
  if (!resource.namespaced) return;
  const list = withoutOverdue((key) => context.listLatest(key, namespace), context.now);
  for (const quota of context.listLatest("resourcequotas", namespace)) {
    const refusal = quotaViolationOf(quota, resource.key, object, list, old);
    if (refusal !== undefined) throw forbiddenObject(resource, name, refusal);
  }
}

function limitErrors({ key }: ResourceInfo, object: ApiObject, range: ApiObject): string[] {
  if (key === "pods") return podLimitErrors(object, range);
  return key === "persistentvolumeclaims" ? claimLimitErrors(object, range) : [];
}
