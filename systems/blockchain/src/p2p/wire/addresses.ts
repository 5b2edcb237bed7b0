/**
 * Network addresses in their three forms: in `version`, in `addr` (with a time before it) and in `addrv2` (BIP 155).
 */
import { isIPv4, isIPv6 } from "node:net";
import type { ByteReader, ByteWriter } from "../../primitives/bytes.ts";
import { P2pError } from "../errors.ts";
import type { NetAddress, TimedAddress } from "./types.ts";

const V4_PREFIX = Buffer.from("00000000000000000000ffff", "hex");
const V2_MAX_ADDRESS_BYTES = 512;
const IPV4 = 1;
const IPV6 = 2;
const LENGTHS: Readonly<Record<number, number>> = { [IPV4]: 4, [IPV6]: 16 };

const readPort = (reader: ByteReader): number => reader.bytes(2).readUInt16BE(0);

export function readNetAddress(reader: ByteReader): NetAddress {
  const services = reader.u64();
  const host = addressText(reader.bytes(16));
  return { services, host, port: readPort(reader) };
}

export function writeNetAddress(writer: ByteWriter, { services, host, port }: NetAddress): void {
  writer.u64(services).bytes(addressBytes(host)).u16be(port);
}

export function readTimedAddress(reader: ByteReader): TimedAddress {
  const time = reader.u32();
  return { time, ...readNetAddress(reader) };
}

export function writeTimedAddress(writer: ByteWriter, address: TimedAddress): void {
  writer.u32(address.time);
  writeNetAddress(writer, address);
}

/** Undefined if the address is on a network that this node can't reach, such as Tor. */
export function readAddressV2(reader: ByteReader): TimedAddress | undefined {
  const time = reader.u32();
  const services = reader.compactU64();
  const network = reader.u8();
  const bytes = reader.varBytes(V2_MAX_ADDRESS_BYTES);
  const port = readPort(reader);
  const wanted = LENGTHS[network];
  if (wanted === undefined) return undefined;
  if (bytes.length !== wanted) throw new P2pError("malformed", `addrv2: ${bytes.length} bytes of address`);
  return { time, services, port, host: addressText(network === IPV4 ? Buffer.concat([V4_PREFIX, bytes]) : bytes) };
}

export function writeAddressV2(writer: ByteWriter, { time, services, host, port }: TimedAddress): void {
  const bytes = addressBytes(host);
  writer.u32(time).compactU64(services);
  if (isIPv4(host)) writer.u8(IPV4).varBytes(bytes.subarray(12));
  else writer.u8(IPV6).varBytes(bytes);
  writer.u16be(port);
}

export function addressText(bytes: Buffer): string {
  if (bytes.subarray(0, 12).equals(V4_PREFIX)) return [...bytes.subarray(12)].join(".");
  const groups = Array.from({ length: 8 }, (_, index) => bytes.readUInt16BE(index * 2).toString(16));
  return compress(groups.join(":"));
}

/** RFC 5952: replaces the first longest run of zero groups by `::`. */
function compress(text: string): string {
  const runs = text.match(/(?:^|:)0(?::0)+(?=:|$)/g) ?? [];
  const groupsIn = (run: string): number => run.replaceAll(":", "").length;
  const longest = runs.reduce((best, run) => (groupsIn(run) > groupsIn(best) ? run : best), "");
  if (longest === "") return text;
  const at = text.indexOf(longest);
  return `${text.slice(0, at)}::${text.slice(at + longest.length).replace(/^:/, "")}`;
}

/** The sixteen bytes of an address. All zeros if it is none, such as a name. */
export function addressBytes(host: string): Buffer {
  if (isIPv4(host)) return Buffer.concat([V4_PREFIX, Buffer.from(host.split(".").map(Number))]);
  const bytes = Buffer.alloc(16);
  if (!isIPv6(host)) return bytes;
  const withoutZone = host.replace(/%.*/, "");
  const [before = "", after] = withoutZone.replace(/\d+\.[\d.]+$/, asHexGroups).split("::");
  const head = before === "" ? [] : before.split(":");
  const tail = after === undefined || after === "" ? [] : after.split(":");
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill("0"), ...tail];
  for (const [index, group] of groups.entries()) bytes.writeUInt16BE(Number.parseInt(group, 16) & 0xffff, index * 2);
  return bytes;
}

/** An IPv6 address may end with four bytes in IPv4's notation: `1.2.3.4` stands for `0102:0304`. */
function asHexGroups(dotted: string): string {
  const bytes = addressBytes(dotted);
  return `${bytes.toString("hex", 12, 14)}:${bytes.toString("hex", 14)}`;
}
