/** The opcodes that check signatures. */
import type { Machine, TapscriptState } from "./machine.ts";
import { findAndDelete, pushOf } from "./parse.ts";
import type { ScriptResult } from "./script-error.ts";
import { checkKeyEncoding, checkSignatureEncoding } from "./signature-encoding.ts";

const MAX_KEYS = 20;
const MAX_OPS_PER_SCRIPT = 201;
/** BIP 342: how much of the budget one signature takes. */
const SIGNATURE_WEIGHT = 50;

/** Whether a signature is valid, or the error with which the whole script fails. */
type SignatureResult = { readonly valid: boolean } | { readonly error: NonNullable<ScriptResult> };

const valid: SignatureResult = { valid: true };
const invalid: SignatureResult = { valid: false };

/** The part of the script that signatures cover. Before segwit, the signatures themselves are removed from it. */
function scriptCodeOf(machine: Machine, signatures: readonly Buffer[]): { code: Buffer; changed: boolean } {
  const whole = machine.codeStart === 0 ? machine.script : machine.script.subarray(machine.codeStart);
  if (machine.version !== "base") return { code: whole, changed: false };
  let code = whole;
  for (const signature of signatures) code = findAndDelete(code, pushOf(signature));
  return { code, changed: code !== whole };
}

function checkBeforeTapscript(machine: Machine, signature: Buffer, key: Buffer): SignatureResult {
  const { code, changed } = scriptCodeOf(machine, [signature]);
  if (changed && machine.has("CONST_SCRIPTCODE")) return { error: "SIG_FINDANDDELETE" };
  const isWitness = machine.version === "witness";
  const error = checkSignatureEncoding(signature, machine.flags) ?? checkKeyEncoding(key, machine.flags, isWitness);
  if (error !== undefined) return { error };
  if (machine.checker.checkEcdsa(signature, key, code, isWitness)) return valid;
  return machine.has("NULLFAIL") && signature.length > 0 ? { error: "NULLFAIL" } : invalid;
}

/** Checks a signature by BIP 342. An empty signature counts as invalid; any other invalid one makes the script fail. */
function checkInTapscript(
  machine: Machine,
  tapscript: TapscriptState,
  signature: Buffer,
  key: Buffer,
): SignatureResult {
  const hasSignature = signature.length > 0;
  if (hasSignature) {
    tapscript.weightLeft -= SIGNATURE_WEIGHT;
    if (tapscript.weightLeft < 0) return { error: "TAPSCRIPT_VALIDATION_WEIGHT" };
  }
  if (key.length === 0) return { error: "TAPSCRIPT_EMPTY_PUBKEY" };
  if (key.length !== 32) {
    return machine.has("DISCOURAGE_UPGRADABLE_PUBKEYTYPE")
      ? { error: "DISCOURAGE_UPGRADABLE_PUBKEYTYPE" }
      : { valid: hasSignature };
  }
  const error = hasSignature
    ? machine.checker.checkSchnorr(signature, key, machine.taprootContext(tapscript))
    : undefined;
  return error === undefined ? { valid: hasSignature } : { error };
}

const check = (machine: Machine, signature: Buffer, key: Buffer): SignatureResult =>
  machine.tapscript === undefined
    ? checkBeforeTapscript(machine, signature, key)
    : checkInTapscript(machine, machine.tapscript, signature, key);

export function checkSignature(machine: Machine): ScriptResult {
  machine.need(2);
  const checked = check(machine, machine.top(1), machine.top(0));
  if ("error" in checked) return checked.error;
  machine.stack.length -= 2;
  machine.pushBoolean(checked.valid);
  return undefined;
}

/** BIP 342: adds one to a number if the signature is valid. */
export function checkSignatureAdd(machine: Machine): ScriptResult {
  if (machine.tapscript === undefined) return "BAD_OPCODE";
  machine.need(3);
  const number = machine.numberAt(1);
  const checked = check(machine, machine.top(2), machine.top(0));
  if ("error" in checked) return checked.error;
  machine.stack.length -= 3;
  machine.pushNumber(number + (checked.valid ? 1 : 0));
  return undefined;
}

/** The stack has `dummy sig… m key… n`. The items are removed only once all are known to be there. */
interface Multisig {
  readonly signatures: readonly Buffer[];
  readonly keys: readonly Buffer[];
}

function readMultisig(machine: Machine): Multisig | NonNullable<ScriptResult> {
  const keyCount = machine.numberAt(0);
  if (keyCount < 0 || keyCount > MAX_KEYS) return "PUBKEY_COUNT";
  machine.opCount += keyCount;
  if (machine.opCount > MAX_OPS_PER_SCRIPT) return "OP_COUNT";
  machine.need(keyCount + 2);
  const signatureCount = machine.numberAt(keyCount + 1);
  if (signatureCount < 0 || signatureCount > keyCount) return "SIG_COUNT";
  // The opcode removes one item more than it has arguments. This bug of the first release is part of the rules.
  machine.need(keyCount + signatureCount + 3);
  return {
    keys: Array.from({ length: keyCount }, (_, i) => machine.top(1 + i)),
    signatures: Array.from({ length: signatureCount }, (_, i) => machine.top(keyCount + 2 + i)),
  };
}

/**
 * Whether each signature is valid for one of the keys, both in the same order. Encodings are checked only for the pairs
 * that are tried.
 */
function matchKeys(machine: Machine, { signatures, keys }: Multisig, code: Buffer): SignatureResult {
  const isWitness = machine.version === "witness";
  let signatureIndex = 0;
  for (let keyIndex = 0; signatureIndex < signatures.length; keyIndex++) {
    const signature = signatures[signatureIndex] as Buffer;
    const key = keys[keyIndex] as Buffer;
    const error = checkSignatureEncoding(signature, machine.flags) ?? checkKeyEncoding(key, machine.flags, isWitness);
    if (error !== undefined) return { error };
    if (machine.checker.checkEcdsa(signature, key, code, isWitness)) signatureIndex += 1;
    if (signatures.length - signatureIndex > keys.length - keyIndex - 1) return invalid;
  }
  return valid;
}

export function checkMultisig(machine: Machine): ScriptResult {
  if (machine.tapscript !== undefined) return "TAPSCRIPT_CHECKMULTISIG";
  const multisig = readMultisig(machine);
  if (typeof multisig === "string") return multisig;
  const { signatures, keys } = multisig;
  const { code, changed } = scriptCodeOf(machine, signatures);
  if (changed && machine.has("CONST_SCRIPTCODE")) return "SIG_FINDANDDELETE";
  const checked = matchKeys(machine, multisig, code);
  if ("error" in checked) return checked.error;
  if (!checked.valid && machine.has("NULLFAIL") && signatures.some((signature) => signature.length > 0))
    return "NULLFAIL";
  machine.stack.length -= signatures.length + keys.length + 2;
  if (machine.has("NULLDUMMY") && machine.top().length > 0) return "SIG_NULLDUMMY";
  machine.pop();
  machine.pushBoolean(checked.valid);
  return undefined;
}
