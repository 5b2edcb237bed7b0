/** Writes a ranged descriptor for one index, with each derived key in hexadecimal after its origin. */
import type { AddressPrefixes } from "../../address/prefixes.ts";
import { destinationOf } from "../../address/scripts.ts";
import type { Descriptor } from "../../descriptors/descriptor.ts";
import { withKeys } from "../../descriptors/expression.ts";
import { type KeyExpression, KeyWithOrigin, PlainKey } from "../../descriptors/key.ts";
import { expressionText } from "../../descriptors/text.ts";
import type { OwnedScript } from "./key-pool.ts";

/** Without its checksum. Undefined if a key can't be derived without its private key. */
export function descriptorTextAt(
  { expression }: Descriptor,
  index: number,
  prefixes: AddressPrefixes,
): string | undefined {
  let hasAllKeys = true;
  // Keys of taproot are written without their first byte.
  const isXOnly = expression.name === "tr" || expression.name === "rawtr";
  const pinned = withKeys(expression, (key: KeyExpression) => {
    const derived = key.derive(index);
    hasAllKeys &&= derived !== undefined;
    return derived ? new KeyWithOrigin(derived, new PlainKey(derived.publicKey, isXOnly, prefixes), "h") : key;
  });
  return hasAllKeys ? expressionText(pinned, "public") : undefined;
}

/**
 * The descriptor that follows from a script and what the wallet knows about its keys, without its checksum. Undefined
 * if the script is not solvable.
 */
export function descriptorOf({ branch, index, script }: OwnedScript, prefixes: AddressPrefixes): string | undefined {
  const { descriptor } = branch;
  const text = descriptor.isSolvable ? descriptorTextAt(descriptor, index, prefixes) : undefined;
  if (text === undefined) return undefined;
  if (text.startsWith("combo(")) return comboText(text.slice("combo(".length, -1), script);
  return text.includes("sortedmulti") ? sortedText(text) : text;
}

function comboText(key: string, script: Buffer): string {
  switch (destinationOf(script)?.kind) {
    case "pubkeyhash":
      return `pkh(${key})`;
    case "witness_v0_keyhash":
      return `wpkh(${key})`;
    case "scripthash":
      return `sh(wpkh(${key}))`;
    default:
      return `pk(${key})`;
  }
}

/** A script does not tell that its keys were sorted, so they are written in their order. */
const sortedText = (text: string): string =>
  text.replace(/sortedmulti(_a)?\((\d+),([^()]*)\)/g, (_, suffix: string | undefined, needed: string, keys: string) => {
    const sorted = keys.split(",").sort((a, b) => compare(keyIn(a), keyIn(b)));
    return `multi${suffix ?? ""}(${needed},${sorted.join()})`;
  });

const keyIn = (text: string): string => text.slice(text.indexOf("]") + 1);
const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
