/** The JSON form of scripts: text, descriptor, type and address. */
import { addressOfScript } from "../../address/address.ts";
import { DescriptorChecksum } from "../../address/descriptor.ts";
import type { AddressPrefixes } from "../../address/prefixes.ts";
import { type Destination, destinationOf } from "../../address/scripts.ts";
import { inferDescriptor, type SolvingProvider } from "../../descriptors/infer.ts";
import { op } from "../../script/opcodes.ts";
import { isPushOnly, ScriptCursor } from "../../script/parse.ts";
import { isUnspendable } from "../../script/programs.ts";
import { keysOf } from "../../script/script-keys.ts";
import { isStrictDer, sigHash } from "../../script/signature-encoding.ts";
import { RpcError } from "../errors.ts";
import { LazyText } from "../lazy.ts";

const OPCODE_NAMES: ReadonlyMap<number, string> = new Map(Object.entries(op).map(([name, code]) => [code, name]));
const MAX_NUMBER_BYTES = 4;
/** More than a script in a block can have. It bounds the answer: a one-byte opcode becomes up to 23 characters. */
const MAX_OPERATIONS = 1_000_000;
/** Longer scripts are shown piece by piece, while the answer is written. */
const PIECE_BYTES = 10_000;
const HASH_TYPES: ReadonlyMap<number, string> = new Map(
  (["all", "none", "single"] as const).flatMap((name): [number, string][] => [
    [sigHash[name], `[${name.toUpperCase()}]`],
    [sigHash[name] | sigHash.anyoneCanPay, `[${name.toUpperCase()}|ANYONECANPAY]`],
  ]),
);

/** Shows opcodes by name and data in hexadecimal. Data of up to four bytes is shown as a number. */
export const scriptText = (script: Buffer): string | LazyText => disassemble(script, hexOf);

/** For messages: as `scriptText`, but only the beginning of a long script. */
export const shortScriptText = (script: Buffer): string => disassemblePiece(new ScriptCursor(script), hexOf).join(" ");

export const hexOf = (data: Buffer): string => data.toString("hex");

/** As `scriptText`, for the script of an input: the last byte of a signature is shown as the name of its hash type. */
export const inputScriptText = (script: Buffer): string | LazyText =>
  disassemble(script, (data) => {
    // Behind OP_RETURN nothing is a signature.
    if (isUnspendable(script)) return data.toString("hex");
    const hashType = isStrictDer(data) ? HASH_TYPES.get(data.at(-1) as number) : undefined;
    return hashType === undefined ? data.toString("hex") : data.toString("hex", 0, data.length - 1) + hashType;
  });

function disassemble(script: Buffer, dataText: (data: Buffer) => string): string | LazyText {
  const cursor = () => new ScriptCursor(script);
  if (script.length <= PIECE_BYTES) return disassemblePiece(cursor(), dataText).join(" ");
  return new LazyText(function* () {
    for (let [at, count] = [cursor(), 0]; !at.atEnd;) {
      const words = disassemblePiece(at, dataText);
      yield (count > 0 ? " " : "") + words.join(" ");
      count += words.length;
      if (count > MAX_OPERATIONS)
        throw new RpcError("invalidParameter", `Scripts with more than ${MAX_OPERATIONS} operations are not shown`);
    }
  });
}

/** The operations that begin in the next piece of the script. */
function disassemblePiece(cursor: ScriptCursor, dataText: (data: Buffer) => string): string[] {
  const words: string[] = [];
  for (const end = cursor.offset + PIECE_BYTES; !cursor.atEnd && cursor.offset < end;) {
    if (cursor.next()) words.push(operationText(cursor.code, cursor.data, dataText));
    else {
      words.push("[error]");
      cursor.offset = cursor.script.length;
    }
  }
  return words;
}

/** The descriptor of a script that is longer than any with keys or an address. */
const rawDescriptor = (script: Buffer): LazyText =>
  new LazyText(function* () {
    const checksum = new DescriptorChecksum().add("raw(");
    yield "raw(";
    for (let at = 0; at < script.length; at += PIECE_BYTES) {
      const hex = script.toString("hex", at, at + PIECE_BYTES);
      checksum.add(hex);
      yield hex;
    }
    yield `)#${checksum.add(")").finish()}`;
  });

function operationText(code: number, data: Buffer | undefined, dataText: (data: Buffer) => string): string {
  if (code === op.OP_0) return "0";
  if (code === op.OP_1NEGATE) return "-1";
  if (code >= op.OP_1 && code <= op.OP_16) return String(code - op.OP_1 + 1);
  if (data === undefined) return code === 0xff ? "OP_INVALIDOPCODE" : (OPCODE_NAMES.get(code) ?? "OP_UNKNOWN");
  return data.length <= MAX_NUMBER_BYTES ? String(signedNumber(data)) : dataText(data);
}

/** Reads a little-endian number whose highest bit is the sign. */
function signedNumber(data: Buffer): number {
  const last = data.at(-1) ?? 0;
  const bytes = [...data.subarray(0, -1), last & 0x7f];
  const size = bytes.reduceRight((sum, byte) => sum * 256 + byte, 0);
  return last & 0x80 ? -size : size;
}

export interface ScriptView {
  readonly asm: string | LazyText;
  readonly desc: string | LazyText;
  readonly hex: string;
  readonly address?: string;
  readonly type: string;
}

/** `provider` has scripts that this one may commit to. */
export function scriptView(script: Buffer, prefixes: AddressPrefixes, provider?: SolvingProvider): ScriptView {
  const address = addressOfScript(script, prefixes);
  return {
    asm: scriptText(script),
    desc: script.length > PIECE_BYTES ? rawDescriptor(script) : inferDescriptor(script, prefixes, provider),
    hex: script.toString("hex"),
    ...(address !== undefined && { address }),
    type: scriptType(script),
  };
}

/** The script's type, with Bitcoin Core's names. */
export function scriptType(script: Buffer): string {
  const destination = destinationOf(script);
  if (destination) return destination.kind;
  if (script[0] === op.OP_RETURN) return isPushOnly(script.subarray(1)) ? "nulldata" : "nonstandard";
  const scriptKeys = keysOf(script);
  if (scriptKeys === undefined) return "nonstandard";
  return scriptKeys.required === undefined ? "pubkey" : "multisig";
}

/** What an address itself tells. Bitcoin Core calls taproot outputs scripts, although they need not have any. */
export function addressView(script: Buffer, to: Destination): object {
  const isScript = to.kind === "scripthash" || to.kind === "witness_v0_scripthash" || to.kind === "witness_v1_taproot";
  return {
    ...(to.kind !== "witness_unknown" && { isscript: isScript }),
    iswitness: "program" in to,
    ...("program" in to && { witness_version: witnessVersion(script), witness_program: hexOf(to.program) }),
  };
}

const witnessVersion = (script: Buffer): number => (script[0] === 0 ? 0 : (script[0] as number) - 0x50);
