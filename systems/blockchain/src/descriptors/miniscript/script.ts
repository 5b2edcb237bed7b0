/** Compiles Miniscript expressions to Bitcoin script, by the translation table of BIP 379. */
import { hash160 } from "../../primitives/hash.ts";
import { op } from "../../script/opcodes.ts";
import { pushNumber, pushOf } from "../../script/parse.ts";
import type { KeyExpression } from "../key.ts";
import type { Fragment } from "./fragments.ts";
import type { Miniscript } from "./node.ts";
import { has } from "./properties.ts";

/** Returns a key as the script shows it: 32 bytes in tapscript, and 33 elsewhere. */
type KeyBytes = (key: KeyExpression) => Buffer;

/** What the script of an expression is made of. */
interface ScriptInputs {
  readonly scripts: readonly Buffer[];
  readonly keys: readonly Buffer[];
  readonly number: number;
  readonly hash: Buffer;
  /** Whether the first subexpression needs a separate OP_VERIFY, since its last opcode has no …VERIFY form. */
  readonly needsVerify: boolean;
  /** Returns the opcode itself, or its …VERIFY form if the expression is wrapped in `v:`. */
  readonly finalOpcode: (operation: number) => number;
}

type ScriptItems = readonly (number | Buffer)[];

const hashLock =
  (operation: number) =>
  ({ hash, finalOpcode }: ScriptInputs): ScriptItems => [
    op.OP_SIZE,
    pushNumber(32),
    op.OP_EQUALVERIFY,
    operation,
    pushOf(hash),
    finalOpcode(op.OP_EQUAL),
  ];

const enclose =
  (before: readonly number[], after: readonly number[]) =>
  ({ scripts }: ScriptInputs): ScriptItems => [...before, ...scripts, ...after];

const SCRIPTS: Readonly<Record<Fragment, (parts: ScriptInputs) => ScriptItems>> = {
  0: () => [op.OP_0],
  1: () => [op.OP_1],
  pk_k: ({ keys }) => keys.map(pushOf),
  pk_h: ({ keys }) => [op.OP_DUP, op.OP_HASH160, ...keys.map((key) => pushOf(hash160(key))), op.OP_EQUALVERIFY],
  older: ({ number }) => [pushNumber(number), op.OP_CHECKSEQUENCEVERIFY],
  after: ({ number }) => [pushNumber(number), op.OP_CHECKLOCKTIMEVERIFY],
  sha256: hashLock(op.OP_SHA256),
  hash256: hashLock(op.OP_HASH256),
  ripemd160: hashLock(op.OP_RIPEMD160),
  hash160: hashLock(op.OP_HASH160),
  a: enclose([op.OP_TOALTSTACK], [op.OP_FROMALTSTACK]),
  s: enclose([op.OP_SWAP], []),
  c: ({ scripts, finalOpcode }) => [...scripts, finalOpcode(op.OP_CHECKSIG)],
  d: enclose([op.OP_DUP, op.OP_IF], [op.OP_ENDIF]),
  v: ({ scripts, needsVerify }) => [...scripts, ...(needsVerify ? [op.OP_VERIFY] : [])],
  j: enclose([op.OP_SIZE, op.OP_0NOTEQUAL, op.OP_IF], [op.OP_ENDIF]),
  n: ({ scripts, number }) => [...scripts, Buffer.alloc(number, op.OP_0NOTEQUAL)],
  and_v: enclose([], []),
  and_b: enclose([], [op.OP_BOOLAND]),
  or_b: enclose([], [op.OP_BOOLOR]),
  or_c: ({ scripts: [x, y] }) => [x!, op.OP_NOTIF, y!, op.OP_ENDIF],
  or_d: ({ scripts: [x, y] }) => [x!, op.OP_IFDUP, op.OP_NOTIF, y!, op.OP_ENDIF],
  or_i: ({ scripts: [x, y] }) => [op.OP_IF, x!, op.OP_ELSE, y!, op.OP_ENDIF],
  andor: ({ scripts: [x, y, z] }) => [x!, op.OP_NOTIF, z!, op.OP_ELSE, y!, op.OP_ENDIF],
  multi: ({ keys, number, finalOpcode }) => [
    pushNumber(number),
    ...keys.map(pushOf),
    pushNumber(keys.length),
    finalOpcode(op.OP_CHECKMULTISIG),
  ],
  multi_a: ({ keys, number, finalOpcode }) => [
    ...keys.flatMap((key, index) => [pushOf(key), index === 0 ? op.OP_CHECKSIG : op.OP_CHECKSIGADD]),
    pushNumber(number),
    finalOpcode(op.OP_NUMEQUAL),
  ],
  thresh: ({ scripts, number, finalOpcode }) => [
    ...scripts.flatMap((sub, index) => (index === 0 ? [sub] : [sub, op.OP_ADD])),
    pushNumber(number),
    finalOpcode(op.OP_EQUAL),
  ],
};

/** With `verifies`, the last opcode takes its …VERIFY form if it has one. */
export function miniscriptScript(node: Miniscript, keyBytes: KeyBytes, verifies = false): Buffer {
  const { fragment, subs, keys, number, hash = Buffer.alloc(0) } = node;
  const passesVerifyOn = (index: number): boolean =>
    verifies && (fragment === "s" || (fragment === "and_v" && index === 1));
  const items = SCRIPTS[fragment]({
    scripts: subs.map((sub, index) => miniscriptScript(sub, keyBytes, fragment === "v" || passesVerifyOn(index))),
    keys: keys.map(keyBytes),
    number,
    hash,
    needsVerify: has(subs[0]?.properties ?? 0, "x"),
    // The …VERIFY form of an opcode has the next number.
    finalOpcode: (operation) => (verifies ? operation + 1 : operation),
  });
  return Buffer.concat(items.map((part) => (typeof part === "number" ? Buffer.of(part) : part)));
}
