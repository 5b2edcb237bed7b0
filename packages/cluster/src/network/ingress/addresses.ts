/**
 * Assigns a load-balancer address to each group of Ingresses (`groupByAddress` in ownership.ts). Pure.
 *
 * Ingresses normally share one address, since their hosts and paths tell them apart: they are the first group. One that
 * has only a default backend can't be told apart from an older one that has one too, so it is a group of its own.
 */
import type { Ingress } from "kubernetes-types/networking/v1.js";
import type { AddressRange } from "../../machinery/address-plan.ts";
import type { Stored } from "../../machinery/types.ts";
import { INGRESS_ADDRESSES } from "../proxy/load-balancers.ts";

/** The last addresses of the range, in descending order. The first of them is the shared one. */
export const addressesOfIngress = ({ size, at }: AddressRange): string[] =>
  Array.from({ length: INGRESS_ADDRESSES }, (_, index) => at(size - 1 - index));

/**
 * The first group gets the first address. Each of the others keeps the address in its status, or gets a free one while
 * there are any.
 */
export function assignAddresses(
  groups: readonly (readonly Stored<Ingress>[])[],
  addresses: readonly string[],
): Map<string, readonly Stored<Ingress>[]> {
  const [shared, ...alone] = groups;
  const assigned = new Map<string, readonly Stored<Ingress>[]>();
  const [first = "", ...others] = addresses;
  if (shared) assigned.set(first, shared);
  const formerAddressOf = (group: readonly Stored<Ingress>[]): string | undefined =>
    others.find((address) => address === group[0]?.status?.loadBalancer?.ingress?.[0]?.ip);
  const isTaken = (address: string): boolean => assigned.has(address);
  const unassigned = alone.filter((group) => {
    const formerAddress = formerAddressOf(group);
    if (formerAddress && !isTaken(formerAddress)) assigned.set(formerAddress, group);
    return !formerAddress || assigned.get(formerAddress) !== group;
  });
  for (const group of unassigned) {
    const free = others.find((address) => !isTaken(address));
    if (free) assigned.set(free, group);
  }
  return assigned;
}
