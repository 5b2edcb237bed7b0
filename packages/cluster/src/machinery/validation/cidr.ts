/** Address ranges in CIDR notation. */
import { BlockList, isIP } from "node:net";
import { type FieldError, invalid } from "./field-error.ts";

export interface Cidr {
  readonly address: string;
  readonly prefix: number;
  readonly family: "ipv4" | "ipv6";
}

export function parseCidr(text: unknown): Cidr | undefined {
  const [, address = "", digits = ""] = /^([^/]+)\/(\d{1,3})$/.exec(String(text)) ?? [];
  const version = isIP(address);
  const prefix = Number(digits);
  if (version === 0 || digits === "" || prefix > (version === 4 ? 32 : 128)) return undefined;
  return { address, prefix, family: version === 4 ? "ipv4" : "ipv6" };
}

export const INVALID_CIDR = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)";

export const validateCidr = (field: string, text: unknown): FieldError[] =>
  parseCidr(text) ? [] : [invalid(field, text, INVALID_CIDR)];

export function isWithin(part: Cidr, whole: Cidr): boolean {
  if (part.family !== whole.family || part.prefix <= whole.prefix) return false;
  const list = new BlockList();
  list.addSubnet(whole.address, whole.prefix, whole.family);
  return list.check(part.address, part.family);
}
