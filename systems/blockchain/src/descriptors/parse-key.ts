/**
 * Parses the key expressions of output descriptors (BIP 380). Errors are worded as in Bitcoin Core, except that they
 * never quote private keys.
 */
import { HDKey } from "@scure/bip32";
import { isPoint, isPrivate, pointFromScalar } from "tiny-secp256k1";
import type { AddressPrefixes } from "../address/prefixes.ts";
import { decodeWif, type WifKey } from "../address/wif.ts";
import { DescriptorError } from "./errors.ts";
import { ExtendedKey, type Wildcard } from "./extended-key.ts";
import { HARDENED, type KeyExpression, type KeyOrigin, KeyWithOrigin, PlainKey } from "./key.ts";

/** What tells one network's addresses and keys from another's. `Network` in consensus/params.ts has it. */
export interface DescriptorPrefixes extends AddressPrefixes {
  readonly base58: AddressPrefixes["base58"] & { readonly extPublic: number; readonly extPrivate: number };
}

/** Which forms of plain keys a place in a descriptor takes. Segwit wants compressed keys, and taproot also 32 bytes. */
export type KeyForms = "any" | "compressed" | "taproot";

const MAX_EXTENDED_KEY_LENGTH = 120;

const fail = (message: string): never => {
  throw new DescriptorError(message);
};

const isHex = (text: string): boolean => text.length > 0 && text.length % 2 === 0 && /^[0-9a-fA-F]*$/.test(text);

/** Remembers how hardened steps were marked, to show them in the same way. The last one decides. */
interface HardenedMarker {
  hardened: "'" | "h";
}

export function parseKey(text: string, forms: KeyForms, prefixes: DescriptorPrefixes): KeyExpression {
  const marker: HardenedMarker = { hardened: "h" };
  const [first = "", key, ...more] = text.split("]");
  if (more.length > 0) return fail("Multiple ']' characters found for a single pubkey");
  if (key === undefined) return parseBareKey(first, forms, prefixes, marker);
  const origin = parseOrigin(first, marker);
  const bare = parseBareKey(key, forms, prefixes, marker);
  return new KeyWithOrigin(origin, bare, marker.hardened);
}

function parseOrigin(text: string, marker: HardenedMarker): KeyOrigin {
  if (!text.startsWith("["))
    return fail(`Key origin start '[ character expected but not found, got '${text[0] ?? "]"}' instead`);
  const [fingerprint = "", ...steps] = text.slice(1).split("/");
  if (fingerprint.length !== 8)
    return fail(`Fingerprint is not 4 bytes (${fingerprint.length} characters instead of 8 characters)`);
  if (!isHex(fingerprint)) return fail(`Fingerprint '${fingerprint}' is not hex`);
  return { fingerprint: Buffer.from(fingerprint, "hex"), path: parsePath(steps, marker) };
}

export const parsePath = (steps: readonly string[], marker: HardenedMarker): readonly number[] =>
  steps.map((step) => {
    const mark = step.at(-1);
    const isHardened = mark === "'" || mark === "h";
    if (isHardened) marker.hardened = mark;
    const digits = isHardened ? step.slice(0, -1) : step;
    const number = /^\d+$/.test(digits) ? Number(digits) : Number.POSITIVE_INFINITY;
    if (number >= 2 ** 32) return fail(`Key path value '${digits}' is not a valid uint32`);
    if (number >= HARDENED) return fail(`Key path value ${number} is out of range`);
    return isHardened ? number + HARDENED : number;
  });

function parseBareKey(
  text: string,
  forms: KeyForms,
  prefixes: DescriptorPrefixes,
  marker: HardenedMarker,
): KeyExpression {
  const [key = "", ...steps] = text.split("/");
  if (key === "") return fail("No key provided");
  if (steps.length === 0) {
    if (isHex(key)) return parsePublicKey(key, forms, prefixes);
    const wif = readWif(key, prefixes);
    if (wif !== undefined) return privateKey(wif, forms, prefixes);
  }
  const wildcard = wildcardOf(steps.at(-1), marker);
  const path = parsePath(wildcard === "none" ? steps : steps.slice(0, -1), marker);
  return new ExtendedKey(readExtended(key, prefixes), path, wildcard, marker.hardened);
}

function wildcardOf(step: string | undefined, marker: HardenedMarker): Wildcard {
  if (step === "*") return "normal";
  if (step !== "*'" && step !== "*h") return "none";
  marker.hardened = step === "*h" ? "h" : "'";
  return "hardened";
}

function parsePublicKey(text: string, forms: KeyForms, prefixes: DescriptorPrefixes): KeyExpression {
  const key = Buffer.from(text, "hex");
  if (key.length === 65 && (key[0] === 6 || key[0] === 7)) return fail("Hybrid public keys are not allowed");
  const isXOnly = key.length === 32 && forms === "taproot";
  const publicKey = isXOnly ? Buffer.concat([Buffer.of(2), key]) : key;
  if (!isPoint(publicKey)) return fail(`Pubkey '${text.slice(0, 200)}' is invalid`);
  if (publicKey.length === 65 && forms !== "any") return fail("Uncompressed keys are not allowed");
  return new PlainKey(publicKey, isXOnly, prefixes);
}

function readWif(text: string, prefixes: DescriptorPrefixes): WifKey | undefined {
  try {
    const key = decodeWif(text, prefixes);
    return isPrivate(key.privateKey) ? key : undefined;
  } catch {
    // It may still be an extended key.
    return undefined;
  }
}

function privateKey(wif: WifKey, forms: KeyForms, prefixes: DescriptorPrefixes): KeyExpression {
  if (!wif.compressed && forms !== "any") return fail("Uncompressed keys are not allowed");
  const publicKey = Buffer.from(pointFromScalar(wif.privateKey, wif.compressed)!);
  return new PlainKey(publicKey, forms === "taproot", prefixes, wif.privateKey);
}

function readExtended(text: string, { base58 }: DescriptorPrefixes): HDKey {
  try {
    // Decoding base58 takes quadratic time.
    if (text.length > MAX_EXTENDED_KEY_LENGTH) throw new DescriptorError("it is too long");
    return HDKey.fromExtendedKey(text, { public: base58.extPublic, private: base58.extPrivate });
  } catch {
    // The text may be a mistyped private key, so show only its beginning.
    const shown = text.length > 8 ? `${text.slice(0, 4)}...` : text;
    return fail(`key '${shown}' is not valid`);
  }
}
