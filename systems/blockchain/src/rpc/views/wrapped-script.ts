/** How a script looks inside P2SH and P2WSH, as `decodescript` shows it. The rules are Bitcoin Core's. */
import { formatAddress } from "../../address/address.ts";
import type { AddressPrefixes } from "../../address/prefixes.ts";
import { destinationOf, witnessScript } from "../../address/scripts.ts";
import { KeyStore } from "../../descriptors/key-store.ts";
import { hash160, sha256 } from "../../primitives/hash.ts";
import { isOpSuccess, op } from "../../script/opcodes.ts";
import { ScriptCursor } from "../../script/parse.ts";
import { keysOf } from "../../script/script-keys.ts";
import { scriptType, scriptView } from "./script.ts";

const UNWRAPPABLE_TYPES: ReadonlySet<string> = new Set([
  "nulldata",
  "scripthash",
  "witness_unknown",
  "witness_v1_taproot",
]);
const MAX_SCRIPT_BYTES = 10_000;
const MAX_PUSH_BYTES = 520;

/** Empty if nobody could spend the script in that form. */
export function wrappedViews(script: Buffer, prefixes: AddressPrefixes): object {
  const type = scriptType(script);
  if (UNWRAPPABLE_TYPES.has(type) || !canBeSpent(script)) return {};
  const p2sh = p2shAddress(script, prefixes);
  const segwit = type.startsWith("witness") ? undefined : segwitScript(script);
  if (segwit === undefined) return { p2sh };
  const known = new KeyStore();
  known.addScript(script);
  return { p2sh, segwit: { ...scriptView(segwit, prefixes, known), "p2sh-segwit": p2shAddress(segwit, prefixes) } };
}

const p2shAddress = (script: Buffer, prefixes: AddressPrefixes): string =>
  formatAddress({ kind: "scripthash", hash: hash160(script) }, prefixes);

function canBeSpent(script: Buffer): boolean {
  if (script[0] === op.OP_RETURN || script.length > MAX_SCRIPT_BYTES) return false;
  const cursor = new ScriptCursor(script);
  while (!cursor.atEnd) {
    if (!cursor.next() || (cursor.data?.length ?? 0) > MAX_PUSH_BYTES) return false;
    if (cursor.code >= op.OP_CHECKSIGADD || isOpSuccess(cursor.code)) return false;
  }
  return true;
}

/** A script for one key becomes P2WPKH. Undefined if it has an uncompressed key, which segwit does not take. */
function segwitScript(script: Buffer): Buffer | undefined {
  const destination = destinationOf(script);
  if (destination?.kind === "pubkeyhash") return witnessScript(0, destination.hash);
  const found = keysOf(script);
  if (found?.keys.some(({ length }) => length !== 33)) return undefined;
  const [key] = found?.required === undefined ? (found?.keys ?? []) : [];
  return witnessScript(0, key === undefined ? sha256(script) : hash160(key));
}
