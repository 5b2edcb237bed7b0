/** Extracts the public keys from pay-to-pubkey and bare multisig scripts. */
import { op } from "./opcodes.ts";
import { decodeNumber, isMinimalNumber, isMinimalPush, ScriptCursor } from "./parse.ts";

export interface ScriptKeys {
  /** How many signatures a multisig script needs. Undefined for a script with a single key. */
  readonly required: number | undefined;
  readonly keys: readonly Buffer[];
}

const MAX_KEYS = 20;

/** The public keys in a `pubkey` or `multisig` script. Undefined for others. */
export function keysOf(script: Buffer): ScriptKeys | undefined {
  if (isPubKey(script)) return { required: undefined, keys: [script.subarray(1, -1)] };
  return multisigOf(script);
}

/** Whether a key has the length that its first byte announces, in any of the three forms. */
const isKey = (key: Buffer | undefined): boolean => {
  const first = key?.[0] ?? 0;
  return key?.length === (first === 2 || first === 3 ? 33 : first === 4 || first === 6 || first === 7 ? 65 : -1);
};

const isPubKey = (script: Buffer): boolean =>
  script.length === (script[0] as number) + 2 && script.at(-1) === op.OP_CHECKSIG && isKey(script.subarray(1, -1));

/** Matches `m keys... n OP_CHECKMULTISIG`. */
function multisigOf(script: Buffer): ScriptKeys | undefined {
  if (script.length < 2 || script.at(-1) !== op.OP_CHECKMULTISIG) return undefined;
  const cursor = new ScriptCursor(script);
  if (!cursor.next()) return undefined;
  const required = numberAt(cursor);
  const keys: Buffer[] = [];
  while (!cursor.atEnd && cursor.next() && isKey(cursor.data)) keys.push(cursor.data as Buffer);
  const isWhole = cursor.offset === script.length - 1 && numberAt(cursor) === keys.length;
  return isWhole && required >= 1 && required <= keys.length && keys.length <= MAX_KEYS
    ? { required, keys }
    : undefined;
}

/** The number that the last opcode pushes, as OP_1 to OP_16 or as minimally encoded data. -1 if it pushes none. */
function numberAt({ code, data }: ScriptCursor): number {
  if (code >= op.OP_1 && code <= op.OP_16) return code - op.OP_1 + 1;
  const isNumber = data !== undefined && data.length <= 4 && isMinimalPush(code, data) && isMinimalNumber(data);
  return isNumber ? decodeNumber(data) : -1;
}
