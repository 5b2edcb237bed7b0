/** Addresses and subnets as `setban` takes them. */
import { BlockList, isIP } from "node:net";
import { addressBytes, addressText } from "./wire/addresses.ts";

/** IPv4 addresses are handled in their IPv4-mapped IPv6 form, which has this fixed prefix. */
const V4_PREFIX_BITS = 96;

/**
 * The usual text of an address, of a subnet (`10.1.2.3/8` is `10.0.0.0/8`), or of a name such as that of a Tor service.
 * A subnet with one address is that address. Undefined if the text is none of these.
 */
export function subnetText(text: string): string | undefined {
  const [address = "", mask, ...more] = text.split("/");
  if (more.length > 0) return undefined;
  if (isIP(address) === 0) return /^[a-z2-7]{56}\.onion$/.test(text) ? text : undefined;
  // As in Bitcoin Core, `::ffff:1.2.3.4` is an IPv4 address, with a prefix of at most 32 bits.
  const family = isIP(addressText(addressBytes(address)));
  const addressBits = family === 4 ? 32 : 128;
  const bits = mask === undefined ? addressBits : Number(/^\d{1,3}$/.test(mask) ? mask : Number.NaN);
  if (!(bits <= addressBits)) return undefined;
  const prefixBitsOf16Bytes = family === 4 ? V4_PREFIX_BITS + bits : bits;
  // Clear the bits after the prefix.
  const bytes = addressBytes(address).map(
    (byte, index) => byte & (0xff00 >> Math.max(0, Math.min(8, prefixBitsOf16Bytes - 8 * index))),
  );
  const network = addressText(Buffer.from(bytes));
  return bits === addressBits ? network : `${network}/${bits}`;
}

/** With the length of the prefix even for a single address, as Bitcoin Core shows it. */
export function withPrefixLength(text: string): string {
  const family = isIP(text);
  return family === 0 ? text : `${text}/${family === 4 ? 32 : 128}`;
}

/** Returns a function that tells whether an address is in one of the subnets. The texts are those of `subnetText`. */
export function anyOf(texts: Iterable<string>): (host: string) => boolean {
  const list = new BlockList();
  for (const text of texts) {
    const [network = "", bits] = text.split("/");
    if (bits !== undefined) list.addSubnet(network, Number(bits), familyOf(network));
  }
  return (host) => isIP(host) !== 0 && list.check(host, familyOf(host));
}

const familyOf = (address: string): "ipv4" | "ipv6" => (isIP(address) === 6 ? "ipv6" : "ipv4");

/** Sorts by address, then by size. */
export const orderOf = (text: string): string => {
  const [network = "", bits = "999"] = text.split("/");
  return `${isIP(network)}${addressBytes(network).toString("hex")}${bits.padStart(3, "0")}`;
};
