/** Which addresses Services can get from the ranges that ServiceCIDRs name. */
import type { AddressPlan, AddressRange } from "../../address-plan.ts";

const toNumber = (address: string): number => address.split(".").reduce((sum, octet) => sum * 256 + Number(octet), 0);

const toText = (address: number): string => [24, 16, 8, 0].map((bits) => (address >>> bits) & 255).join(".");

/**
 * The addresses of `cidr`, such as `127.10.2.0/24`. Undefined unless they all lie in one of the cluster's pools for
 * Services, since the proxy can listen on no others. Addresses that end in .0 or .255 are unusable: `at` may return
 * them, but `contains` rejects them.
 */
export function serviceRange(plan: AddressPlan, cidr: string): AddressRange | undefined {
  const [address = "", prefix] = cidr.split("/");
  if (address.includes(":")) return undefined;
  const first = toNumber(address);
  const size = 2 ** (32 - Number(prefix));
  // The first and last usable address: those that end in .0 or .255 are skipped.
  const firstAndLast = [first % 256 === 0 ? first + 1 : first, first + size - ((first + size) % 256 === 0 ? 2 : 1)].map(
    toText,
  );
  const pool = [plan.services, plan.moreServices].find(({ contains }) => firstAndLast.every(contains));
  if (!pool) return undefined;
  const isInside = (number: number) => number >= first && number < first + size;
  return {
    size,
    at: (index) => toText(first + index),
    contains: (other) => pool.contains(other) && isInside(toNumber(other)),
  };
}

/** Whether a valid CIDR contains the address. Always false for IPv6. */
export function cidrContains(cidr: string, address: string): boolean {
  if (cidr.includes(":") || address.includes(":")) return false;
  const [first = "", prefix] = cidr.split("/");
  const size = 2 ** (32 - Number(prefix));
  return Math.floor(toNumber(first) / size) === Math.floor(toNumber(address) / size);
}
