/**
 * Infers the most specific output descriptor for a script, as Bitcoin Core does: from the script alone, or with what is
 * known of its keys and of the scripts that it commits to.
 */
import { isXOnlyPoint } from "tiny-secp256k1";
import { formatAddress } from "../address/address.ts";
import { withChecksum } from "../address/descriptor.ts";
import type { AddressPrefixes } from "../address/prefixes.ts";
import { type Destination, destinationOf } from "../address/scripts.ts";
import { ripemd160 } from "../primitives/hash.ts";
import { keysOf } from "../script/script-keys.ts";
import { type KeyExpression, type KeyOrigin, originText } from "./key.ts";
import { decodeMiniscript, literalKey } from "./miniscript/decode.ts";
import { miniscriptText, sanityError } from "./miniscript/node.ts";

/** What is known besides a script: keys, their origins, and other scripts. All are found by their hashes. */
export interface SolvingProvider {
  publicKey(hash: Buffer): Buffer | undefined;
  /** Also accepts x-only keys. */
  origin(publicKey: Buffer): KeyOrigin | undefined;
  script(hash: Buffer): Buffer | undefined;
}

const emptyProvider: SolvingProvider = { publicKey: () => undefined, origin: () => undefined, script: () => undefined };

/** Where a script stands, which decides what it may contain. */
type ScriptContext = "top" | "sh" | "wsh";

/** The descriptor with its checksum. */
export function inferDescriptor(
  script: Buffer,
  prefixes: AddressPrefixes,
  provider: SolvingProvider = emptyProvider,
): string {
  return withChecksum(inferText(script, "top", provider) ?? plainText(script, prefixes));
}

/** What can be said of any script: its address, or its bytes. */
function plainText(script: Buffer, prefixes: AddressPrefixes): string {
  const destination = destinationOf(script);
  return destination ? `addr(${formatAddress(destination, prefixes)})` : `raw(${script.toString("hex")})`;
}

function inferText(script: Buffer, context: ScriptContext, provider: SolvingProvider): string | undefined {
  const destination = destinationOf(script);
  if (destination) return inferDestination(destination, context, provider);
  const { required, keys = [] } = keysOf(script) ?? {};
  const texts = keys.map((key) => keyText(key, context, provider));
  if (texts.length === 0 && context === "wsh") return inferMiniscript(script, provider);
  if (texts.length === 0 || texts.includes(undefined)) return undefined;
  return required === undefined ? `pk(${texts[0]})` : `multi(${[required, ...texts].join()})`;
}

function inferMiniscript(script: Buffer, provider: SolvingProvider): string | undefined {
  const keyOf = (key: Buffer | undefined): KeyExpression | undefined => {
    const text = keyText(key, "wsh", provider);
    return key && text ? literalKey(key, text) : undefined;
  };
  const node = decodeMiniscript(script, {
    isTapscript: false,
    key: keyOf,
    keyWithHash: (hash) => keyOf(provider.publicKey(hash)),
  });
  return node && sanityError(node) === undefined ? miniscriptText(node, "public") : undefined;
}

function inferDestination(to: Destination, context: ScriptContext, provider: SolvingProvider): string | undefined {
  switch (to.kind) {
    case "pubkeyhash":
      return functionText("pkh", keyText(provider.publicKey(to.hash), context, provider));
    case "witness_v0_keyhash":
      return context === "wsh"
        ? undefined
        : functionText("wpkh", keyText(provider.publicKey(to.program), "wsh", provider));
    case "scripthash":
      return context === "top" ? functionText("sh", innerText(provider.script(to.hash), "sh", provider)) : undefined;
    case "witness_v0_scripthash":
      return context === "wsh"
        ? undefined
        : functionText("wsh", innerText(provider.script(ripemd160(to.program)), "wsh", provider));
    case "witness_v1_taproot":
      return context === "top" && isXOnlyPoint(to.program)
        ? functionText("rawtr", originText(provider.origin(to.program)) + to.program.toString("hex"))
        : undefined;
    default:
      return undefined;
  }
}

const functionText = (name: string, inner: string | undefined): string | undefined => inner && `${name}(${inner})`;

const innerText = (script: Buffer | undefined, context: ScriptContext, provider: SolvingProvider): string | undefined =>
  script && inferText(script, context, provider);

/** Undefined for a key that descriptors don't take at this place, such as an uncompressed one in segwit. */
function keyText(key: Buffer | undefined, context: ScriptContext, provider: SolvingProvider): string | undefined {
  if (key === undefined || !isCompressedOrUncompressed(key) || (context === "wsh" && key.length !== 33))
    return undefined;
  return originText(provider.origin(key)) + key.toString("hex");
}

/** Whether a key is compressed or uncompressed. The old hybrid form is neither. */
const isCompressedOrUncompressed = ({ 0: first, length }: Buffer): boolean =>
  length === 33 ? first === 2 || first === 3 : first === 4;
