/** CEL's IP and CIDR functions (https://kubernetes.io/docs/reference/using-api/cel/#kubernetes-ip-address-library). */
import { BlockList, isIP } from "node:net";
import type { Environment } from "@marcbachmann/cel-js";
import { type FunctionOverload, parseOrThrow, register } from "./functions.ts";

class CelAddress {
  /** The canonical form, the same for all ways to write the address. */
  readonly text: string;
  readonly family: 4 | 6;
  constructor(text: string) {
    this.family = isIP(text) === 6 ? 6 : 4;
    this.text = this.family === 6 ? new URL(`http://[${text}]`).hostname.slice(1, -1) : text;
  }
}

class CelRange {
  readonly address: CelAddress;
  readonly bits: number;
  constructor(address: CelAddress, bits: number) {
    this.address = address;
    this.bits = bits;
  }
}

function parseRange(text: string): CelRange | undefined {
  const [, host = "", bits = ""] = /^([^/]*)\/(\d{1,3})$/.exec(text) ?? [];
  const address = parseAddress(host);
  if (address === undefined || Number(bits) > (address.family === 4 ? 32 : 128)) return undefined;
  return new CelRange(address, Number(bits));
}

const familyName = ({ family }: CelAddress) => (family === 4 ? "ipv4" : "ipv6");

function containsAddress({ address, bits }: CelRange, other: CelAddress): boolean {
  if (address.family !== other.family) return false;
  const list = new BlockList();
  list.addSubnet(address.text, bits, familyName(address));
  return list.check(other.text, familyName(other));
}

/** As in Kubernetes, refuses addresses with a zone, and IPv4-mapped IPv6 addresses. */
function parseAddress(text: string): CelAddress | undefined {
  const address = isIP(text) > 0 && !text.includes("%") ? new CelAddress(text) : undefined;
  return address && /^::ffff:[^:]+:[^:]+$/.test(address.text) ? undefined : address;
}
const readAddress = parseOrThrow("IP address", parseAddress);
const readRange = parseOrThrow("CIDR", parseRange);

const isWithin = (...ranges: readonly string[]) => {
  const all = ranges.map(readRange);
  return (address: CelAddress) => all.some((range) => containsAddress(range, address));
};
const isUnspecified = isWithin("0.0.0.0/32", "::/128");
const isLoopback = isWithin("127.0.0.0/8", "::1/128");
const isLinkLocalUnicast = isWithin("169.254.0.0/16", "fe80::/10");
const isLinkLocalMulticast = isWithin("224.0.0.0/24", "ff02::/16");
const isMulticastOrBroadcast = isWithin("224.0.0.0/4", "255.255.255.255/32", "ff00::/8");

/** The range with its host bits cleared. */
function masked({ address, bits }: CelRange): CelRange {
  const bitsPerPart = address.family === 4 ? 8 : 16;
  const radix = address.family === 4 ? 10 : 16;
  const parts = partsOf(address).map((part, index) => {
    const keptBits = Math.min(bitsPerPart, Math.max(0, bits - index * bitsPerPart));
    return (part >> (bitsPerPart - keptBits)) << (bitsPerPart - keptBits);
  });
  const text = parts.map((part) => part.toString(radix)).join(address.family === 4 ? "." : ":");
  return new CelRange(new CelAddress(text), bits);
}

/** A CIDR in canonical form, and its network: the same CIDR with the host bits cleared. */
export function canonicalRange(text: string): { readonly range: string; readonly network: string } | undefined {
  const range = parseRange(text);
  return (
    range && { range: `${range.address.text}/${range.bits}`, network: `${masked(range).address.text}/${range.bits}` }
  );
}

/** The four bytes of an IPv4 address, or the eight groups of an IPv6 address. */
function partsOf({ family, text }: CelAddress): number[] {
  if (family === 4) return text.split(".").map(Number);
  const [head = [], tail = []] = text.split("::").map((half) => half.split(":").filter(Boolean));
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => "0");
  return [...head, ...zeros, ...tail].map((group) => Number.parseInt(group, 16));
}

/** The receiver of `ip.isCanonical`. */
class IpLibrary {}

const functions: readonly FunctionOverload[] = [
  ["IpLibrary.isCanonical(string): bool", (_: IpLibrary, text: string) => readAddress(text).text === text],
  ["isIP(string): bool", (text: string) => parseAddress(text) !== undefined],
  ["ip(string): IP", readAddress],
  ["string(IP): string", ({ text }: CelAddress) => text],
  ["IP.family(): int", ({ family }: CelAddress) => BigInt(family)],
  ["IP.isUnspecified(): bool", isUnspecified],
  ["IP.isLoopback(): bool", isLoopback],
  ["IP.isLinkLocalUnicast(): bool", isLinkLocalUnicast],
  ["IP.isLinkLocalMulticast(): bool", isLinkLocalMulticast],
  [
    "IP.isGlobalUnicast(): bool",
    (ip: CelAddress) =>
      ![isUnspecified, isLoopback, isLinkLocalUnicast, isMulticastOrBroadcast].some((test) => test(ip)),
  ],
  ["isCIDR(string): bool", (text: string) => parseRange(text) !== undefined],
  ["cidr(string): CIDR", readRange],
  ["string(CIDR): string", ({ address, bits }: CelRange) => `${address.text}/${bits}`],
  ["CIDR.ip(): IP", ({ address }: CelRange) => address],
  ["CIDR.prefixLength(): int", ({ bits }: CelRange) => BigInt(bits)],
  ["CIDR.containsIP(IP): bool", containsAddress],
  ["CIDR.containsIP(string): bool", (range: CelRange, text: string) => containsAddress(range, readAddress(text))],
  ["CIDR.containsCIDR(CIDR): bool", containsRange],
  ["CIDR.containsCIDR(string): bool", (range: CelRange, text: string) => containsRange(range, readRange(text))],
  ["CIDR.masked(): CIDR", masked],
];

function containsRange(range: CelRange, other: CelRange): boolean {
  return other.bits >= range.bits && containsAddress(range, other.address);
}

const isSameAddress = (a: CelAddress, b: CelAddress): boolean => a.text === b.text;

export function addAddresses(environment: Environment): Environment {
  environment
    .registerType("IP", CelAddress)
    .registerType("CIDR", CelRange)
    .registerType("IpLibrary", IpLibrary)
    .registerConstant("ip", "IpLibrary", new IpLibrary())
    .registerOperator("IP == IP", isSameAddress)
    .registerOperator(
      "CIDR == CIDR",
      (a: CelRange, b: CelRange) => a.bits === b.bits && isSameAddress(a.address, b.address),
    );
  return register(environment, functions);
}
