/** The admission checks that run after validation: LimitRanger's bounds, then ResourceQuota, as in kube-apiserver. */

import { claimLimitErrors, podLimitErrors } from "../kinds/limit-range/bounds.ts";
import { refusalOf, withoutOverdue } from "../kinds/resource-quota/quota.ts";
import type { WriteContext } from "../resources/kind.ts";
import { forbiddenObject } from "../resources/refusals.ts";
import type { ResourceRow } from "../resources/row.ts";
import type { ApiObject } from "../types.ts";

/** Throws Forbidden if a new object exceeds the limit ranges of its namespace. */
export function checkBounds(row: ResourceRow, object: ApiObject, context: WriteContext): void {
  const { namespace = "", name = "" } = object.metadata ?? {};
  if (!row.namespaced) return;
  const errors = context.present("limitranges", namespace).flatMap((range) => limitErrors(row, object, range));
  if (errors.length > 0)
    throw forbiddenObject(row, name, errors.length === 1 ? (errors[0] as string) : `[${errors.join(", ")}]`);
  checkQuotas(row, object, context);
}

/** Throws Forbidden if a quota has no room for a new object, or for what a changed object asks for in addition. */
export function checkQuotas(row: ResourceRow, object: ApiObject, context: WriteContext, old?: ApiObject): void {
  const { namespace = "", name = "" } = object.metadata ?? {};
  if (!row.namespaced) return;
  const list = withoutOverdue((key) => context.present(key, namespace), context.now);
  for (const quota of context.present("resourcequotas", namespace)) {
    const refusal = refusalOf(quota, row.key, object, list, old);
    if (refusal !== undefined) throw forbiddenObject(row, name, refusal);
  }
}

function limitErrors({ key }: ResourceRow, object: ApiObject, range: ApiObject): string[] {
  if (key === "pods") return podLimitErrors(object, range);
  return key === "persistentvolumeclaims" ? claimLimitErrors(object, range) : [];
}
