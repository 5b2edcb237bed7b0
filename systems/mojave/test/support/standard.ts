/**
 * The rules of Bitcoin Core's default policy that our transactions could break: `IsStandardTx`,
 * `IsWitnessStandard` and `GetDustThreshold` of src/policy/policy.cpp, with the limits of policy.h. Where versions differ,
 * the stricter rule is here.
 */
import { RawTx, Script } from "@scure/btc-signer";

const MAX_STANDARD_TX_WEIGHT = 400_000;
const MIN_STANDARD_TX_NONWITNESS_SIZE = 82;
const MAX_STANDARD_TAPSCRIPT_STACK_ITEM_SIZE = 80;
const MAX_SCRIPT_ELEMENT_SIZE = 520;
const MAX_OP_RETURN_RELAY = 83;
const TAPROOT_DUST = 330n;
/** Of a chain of unconfirmed transactions. The limits for a cluster, which replace these, are no lower. */
const ANCESTOR_LIMIT = 25;
const ANCESTOR_SIZE_LIMIT = 101_000;

const OPCODES = ["CHECKSIG", "CHECKSIGADD", "NUMEQUAL", "IF", "ENDIF"];

const isTaproot = (script: Uint8Array) => script.length === 34 && script[0] === 0x51 && script[1] === 32;
const isKeyHash = (script: Uint8Array) => script.length === 22 && script[0] === 0 && script[1] === 20;
const isData = (script: Uint8Array) =>
  script[0] === 0x6a && script.length <= MAX_OP_RETURN_RELAY && script[1] === script.length - 2;

/** No annex, and no opcode that could be an OP_SUCCESS. */
function isStandardWitness(witness: readonly Uint8Array[]): boolean {
  if (witness.length === 1) return true;
  const [control, script, ...stack] = witness.toReversed();
  const isAllowed = (item) =>
    item instanceof Uint8Array
      ? item.length <= MAX_SCRIPT_ELEMENT_SIZE
      : Number.isInteger(item) || OPCODES.includes(item);
  return (
    (control[0] & 0xfe) === 0xc0 &&
    stack.every(({ length }) => length <= MAX_STANDARD_TAPSCRIPT_STACK_ITEM_SIZE) &&
    Script.decode(script).every(isAllowed)
  );
}

/** Core's reasons for refusing these transactions, each of which spends the one before. */
export function refusalsOf(chain: readonly Uint8Array[]): readonly string[] {
  let size = 0;
  const broken = chain.flatMap((raw) => {
    const transaction = RawTx.decode(raw);
    const { version, inputs, outputs, witnesses } = transaction;
    const base = RawTx.encode({ ...transaction, segwitFlag: false, witnesses: undefined }).length;
    size += Math.ceil((3 * base + raw.length) / 4);
    const rules = {
      version: version === 1 || version === 2,
      "tx-size": 3 * base + raw.length <= MAX_STANDARD_TX_WEIGHT,
      "tx-size-small": base >= MIN_STANDARD_TX_NONWITNESS_SIZE,
      "scriptsig-size": inputs.every(({ finalScriptSig }) => finalScriptSig.length === 0),
      scriptpubkey: outputs.every(({ script }) => isTaproot(script) || isKeyHash(script) || isData(script)),
      "multi-op-return": outputs.filter(({ script }) => isData(script)).length <= 1,
      dust: outputs.every(({ script, amount }) => (isData(script) ? amount === 0n : amount >= TAPROOT_DUST)),
      "bad-witness-nonstandard": witnesses.every(isStandardWitness),
    };
    return Object.entries(rules).flatMap(([reason, holds]) => (holds ? [] : [reason]));
  });
  return chain.length > ANCESTOR_LIMIT || size > ANCESTOR_SIZE_LIMIT ? [...broken, "too-long-mempool-chain"] : broken;
}
