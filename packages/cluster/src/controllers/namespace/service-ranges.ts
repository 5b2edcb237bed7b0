/** Protects ServiceCIDRs: a deleted one stays until no Service has an address that only it contains. */

import { isOwnAddress } from "../../machinery/kinds/service/addresses.ts";
import { cidrContains } from "../../machinery/kinds/service/ranges.ts";
import type { ApiObject, StoredObject } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isDeleting } from "../harness/owners.ts";
import { type ObjectKey, watch, watchSelf } from "../harness/watch.ts";
import { syncFinalizer, writeConditions } from "../harness/writes.ts";

const FINALIZER = "networking.k8s.io/service-cidr-finalizer";
const RANGES = "servicecidrs.networking.k8s.io";
const ADDRESSES = "ipaddresses.networking.k8s.io";

const contains = ({ spec }: ApiObject, address: string): boolean =>
  (spec.cidrs as string[]).some((cidr) => cidrContains(cidr, address));

const inUse = {
  type: "Ready",
  status: "False",
  reason: "Terminating",
  message: "There are still IPAddresses referencing the ServiceCIDR, please remove them or create a new ServiceCIDR",
};

export function serviceRangeController({ registry, clock }: ControllerContext): Controller {
  /** Whether a Service has an address that no other ServiceCIDR covers. */
  function isUsed(range: StoredObject): boolean {
    const others = registry.list(RANGES).filter((other) => other !== range && !isDeleting(other));
    return registry
      .list(ADDRESSES)
      .filter(isOwnAddress)
      .map(({ metadata }) => metadata.name)
      .some((address) => contains(range, address) && !others.some((other) => contains(other, address)));
  }

  async function reconcile({ name }: ObjectKey): Promise<undefined> {
    const range = registry.get(RANGES, "", name);
    if (!range) return undefined;
    const isProtected = range.metadata.finalizers?.includes(FINALIZER) ?? false;
    // Nothing to do for a live range with the finalizer, or a deleted one without it.
    if (isDeleting(range) !== isProtected) return undefined;
    if (isProtected && isUsed(range)) await writeConditions({ registry, clock }, RANGES, range, inUse);
    else await syncFinalizer(registry, RANGES, range, FINALIZER);
    return undefined;
  }

  return {
    name: "service-cidr-controller",
    watches: [
      watchSelf(RANGES),
      // A new range, or an address that has gone, may be what a deletion waits for.
      watch(RANGES, ({ type }) => (type === "MODIFIED" ? [] : keysOfDeletingRanges())),
      watch(ADDRESSES, ({ type }) => (type === "DELETED" ? keysOfDeletingRanges() : [])),
    ],
    reconcile,
  };

  function keysOfDeletingRanges(): string[] {
    return registry
      .list(RANGES)
      .filter(isDeleting)
      .map(({ metadata }) => `/${metadata.name}`);
  }
}
