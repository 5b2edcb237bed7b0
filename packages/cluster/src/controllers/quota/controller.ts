/** Maintains the status of ResourceQuotas: the limits, and how much is used. */
import { jsonEqual } from "../../machinery/json.ts";
import { type ListKind, usedOf, withoutOverdue } from "../../machinery/kinds/resource-quota/quota.ts";
import { subscribeAll } from "../harness/all-resources.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { keyOf, type ObjectKey, type Watch } from "../harness/watch.ts";
import { modifyStatus } from "../harness/writes.ts";

const NAME = "resourcequota-controller";
const RESOURCE: string = "resourcequotas";

export function quotaController({ registry, clock }: ControllerContext): Controller {
  async function reconcile({ namespace, name: quotaName }: ObjectKey): Promise<undefined> {
    const quota = registry.get(RESOURCE, namespace, quotaName);
    if (!quota) return undefined;
    const list: ListKind = (key) => registry.list<string>(key, { namespace });
    const used = usedOf(quota, withoutOverdue(list, clock.now()));
    const status = { hard: quota.spec?.hard ?? {}, used };
    if (jsonEqual(quota.status ?? {}, status)) return undefined;
    await modifyStatus(registry, RESOURCE, quota, (draft) => void Object.assign(draft, { status }));
    return undefined;
  }

  return { name: NAME, watches: [watchCounted], reconcile };
}

/** Any changed object may affect the quotas of its namespace. Most namespaces have none. */
const watchCounted: Watch = (registry, add) =>
  subscribeAll(registry, (_, { object }) => {
    const { namespace } = object.metadata;
    if (namespace) for (const quota of registry.list(RESOURCE, { namespace })) add(keyOf(quota));
  });
