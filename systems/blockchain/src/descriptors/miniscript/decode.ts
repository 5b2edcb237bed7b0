/**
 * Decodes a script to its Miniscript expression (BIP 379). It reads from the end, where the opcodes identify each
 * fragment, so the opcodes below are matched in reverse order.
 */
import { op } from "../../script/opcodes.ts";
import { decodeNumber, isMinimalNumber, isMinimalPush, ScriptCursor } from "../../script/parse.ts";
import type { KeyExpression } from "../key.ts";
import { MAX_EXPRESSIONS, type Miniscript, type MiniscriptFields, miniscript, TooLargeError } from "./node.ts";
import { MAX_SCRIPT_BYTES } from "./parse.ts";
import { has } from "./properties.ts";

export interface ScriptReader {
  readonly isTapscript: boolean;
  /** Undefined if the bytes are not a key. */
  key(bytes: Buffer): KeyExpression | undefined;
  keyWithHash(hash: Buffer): KeyExpression | undefined;
}

interface Operation {
  readonly code: number;
  /** What it pushes, also for OP_1 to OP_16. */
  readonly data: Buffer | undefined;
}

const MAX_DEPTH = 400;

class NotMiniscriptError extends Error {}

/** A public key that was read from a script. */
export const literalKey = (publicKey: Buffer, text = publicKey.toString("hex")): KeyExpression => ({
  isRange: false,
  hasPrivateKey: false,
  publicKeyBytes: publicKey.length,
  text: () => text,
  derive: () => ({ publicKey, fingerprint: Buffer.alloc(4), path: [] }),
  derivePrivate: () => undefined,
});

/** Undefined if the script is not Miniscript, or if a key is known only by its hash. */
export function decodeMiniscript(script: Buffer, reader: ScriptReader): Miniscript | undefined {
  const operations =
    script.length <= MAX_SCRIPT_BYTES[reader.isTapscript ? "tapscript" : "witness"] && operationsOf(script);
  if (!operations) return undefined;
  try {
    const decoder = new Decoder(operations.reverse(), reader);
    const node = decoder.expression();
    return decoder.isAtEnd && has(node.properties, "B") ? node : undefined;
  } catch (error) {
    if (error instanceof NotMiniscriptError || error instanceof TooLargeError) return undefined;
    throw error;
  }
}

const WITHOUT_VERIFY = new Map<number, number>([
  [op.OP_CHECKSIGVERIFY, op.OP_CHECKSIG],
  [op.OP_CHECKMULTISIGVERIFY, op.OP_CHECKMULTISIG],
  [op.OP_EQUALVERIFY, op.OP_EQUAL],
  [op.OP_NUMEQUALVERIFY, op.OP_NUMEQUAL],
]);
const HAS_VERIFY_FORM = new Set<number>(WITHOUT_VERIFY.values());

/** Splits each …VERIFY opcode into two. Undefined if the script is not minimally encoded. */
function operationsOf(script: Buffer): Operation[] | undefined {
  const operations: Operation[] = [];
  const cursor = new ScriptCursor(script);
  while (!cursor.atEnd) {
    if (!cursor.next()) return undefined;
    const { code, data } = cursor;
    const plain = WITHOUT_VERIFY.get(code);
    if (data && !isMinimalPush(code, data)) return undefined;
    if (code === op.OP_VERIFY && HAS_VERIFY_FORM.has(operations.at(-1)?.code ?? 0)) return undefined;
    if (plain !== undefined) operations.push({ code: plain, data: undefined }, { code: op.OP_VERIFY, data: undefined });
    else if (code >= op.OP_1 && code <= op.OP_16) operations.push({ code, data: Buffer.of(code - op.OP_1 + 1) });
    else operations.push({ code, data });
  }
  return operations;
}

/** Opcodes that no expression ends with. */
const DELIMITERS: ReadonlySet<number> = new Set([op.OP_IF, op.OP_ELSE, op.OP_NOTIF, op.OP_TOALTSTACK, op.OP_SWAP]);

const HASH_FRAGMENTS = new Map<number, "sha256" | "hash256" | "ripemd160" | "hash160">([
  [op.OP_SHA256, "sha256"],
  [op.OP_HASH256, "hash256"],
  [op.OP_RIPEMD160, "ripemd160"],
  [op.OP_HASH160, "hash160"],
]);

class Decoder {
  readonly #operations: readonly Operation[];
  readonly #reader: ScriptReader;
  #position = 0;
  #depth = 0;
  #nodeCount = 0;

  constructor(operations: readonly Operation[], reader: ScriptReader) {
    this.#operations = operations;
    this.#reader = reader;
  }

  get isAtEnd(): boolean {
    return this.#position >= this.#operations.length;
  }

  expression(): Miniscript {
    const all = [this.#singleExpression()];
    while (!this.isAtEnd && !DELIMITERS.has(this.#peek(0).code)) all.push(this.#singleExpression());
    return all.reduceRight((first, next) => this.#createNode({ fragment: "and_v", subs: [first, next] }));
  }

  /** Any expression but `and_v()`. */
  #singleExpression(): Miniscript {
    if (++this.#depth > MAX_DEPTH) throw new NotMiniscriptError();
    const node =
      this.#constant() ?? this.#key() ?? this.#timelock() ?? this.#hash() ?? this.#multisig() ?? this.#compound();
    this.#depth--;
    return node;
  }

  #constant(): Miniscript | undefined {
    if (this.#consume(op.OP_1)) return this.#createNode({ fragment: "1" });
    return this.#consume(op.OP_0) ? this.#createNode({ fragment: "0" }) : undefined;
  }

  #key(): Miniscript | undefined {
    const { data } = this.#peek(0);
    if (data && data.length === (this.#reader.isTapscript ? 32 : 33)) {
      this.#position++;
      return this.#createNode({ fragment: "pk_k", keys: [requireKey(this.#reader.key(data))] });
    }
    const hash = this.#peek(2).data;
    if (hash?.length !== 20 || !this.#consume(op.OP_VERIFY, op.OP_EQUAL, undefined, op.OP_HASH160, op.OP_DUP))
      return undefined;
    return this.#createNode({ fragment: "pk_h", keys: [requireKey(this.#reader.keyWithHash(hash))] });
  }

  #timelock(): Miniscript | undefined {
    const number = this.#peekNumber(1);
    if (number === undefined || number < 1) return undefined;
    if (this.#consume(op.OP_CHECKSEQUENCEVERIFY, undefined)) return this.#createNode({ fragment: "older", number });
    return this.#consume(op.OP_CHECKLOCKTIMEVERIFY, undefined)
      ? this.#createNode({ fragment: "after", number })
      : undefined;
  }

  #hash(): Miniscript | undefined {
    const hash = this.#peek(1).data;
    const { code } = this.#peek(2);
    const fragment = HASH_FRAGMENTS.get(code);
    const bytes = fragment === "sha256" || fragment === "hash256" ? 32 : 20;
    if (!fragment || hash?.length !== bytes || this.#peekNumber(5) !== 32) return undefined;
    if (!this.#consume(op.OP_EQUAL, undefined, code, op.OP_VERIFY, op.OP_EQUAL, undefined, op.OP_SIZE))
      return undefined;
    return this.#createNode({ fragment, hash });
  }

  #multisig(): Miniscript | undefined {
    const { isTapscript } = this.#reader;
    if (!this.#consume(isTapscript ? op.OP_NUMEQUAL : op.OP_CHECKMULTISIG)) return undefined;
    // The script's last number is the threshold in `multi_a`, and the number of keys in `multi`.
    const lastNumber = this.#consumeNumber();
    const keys: KeyExpression[] = [];
    for (let isLast = false; !isLast;) {
      if (isTapscript) {
        isLast = this.#consume(op.OP_CHECKSIG);
        if (!isLast && !this.#consume(op.OP_CHECKSIGADD)) throw new NotMiniscriptError();
      } else isLast = keys.length + 1 >= lastNumber;
      const { data } = this.#peek(0);
      if (data?.length !== (isTapscript ? 32 : 33)) throw new NotMiniscriptError();
      keys.push(requireKey(this.#reader.key(data)));
      this.#position++;
    }
    const number = isTapscript ? lastNumber : this.#consumeNumber();
    if (number < 1 || number > keys.length || keys.length > (isTapscript ? 999 : 20)) throw new NotMiniscriptError();
    return this.#createNode({ fragment: isTapscript ? "multi_a" : "multi", number, keys: keys.reverse() });
  }

  #compound(): Miniscript {
    if (this.#consume(op.OP_CHECKSIG)) return this.#createNode({ fragment: "c", subs: [this.#singleExpression()] });
    if (this.#consume(op.OP_VERIFY)) return this.#createNode({ fragment: "v", subs: [this.#singleExpression()] });
    if (this.#consume(op.OP_0NOTEQUAL)) return this.#zeroNotEqual();
    if (this.#consume(op.OP_EQUAL)) return this.#threshold();
    if (this.#consume(op.OP_ENDIF)) return this.#condition();
    const fragment = this.#consume(op.OP_BOOLAND) ? "and_b" : this.#consume(op.OP_BOOLOR) ? "or_b" : undefined;
    if (!fragment) throw new NotMiniscriptError();
    const second = this.#wrapped();
    return this.#createNode({ fragment, subs: [this.#singleExpression(), second] });
  }

  #zeroNotEqual(): Miniscript {
    let number = 1;
    while (this.#consume(op.OP_0NOTEQUAL)) number++;
    return this.#createNode({ fragment: "n", subs: [this.#singleExpression()], number });
  }

  #threshold(): Miniscript {
    const number = this.#consumeNumber();
    const subs: Miniscript[] = [];
    while (this.#consume(op.OP_ADD)) subs.push(this.#wrapped());
    subs.push(this.#singleExpression());
    if (number < 1 || number > subs.length) throw new NotMiniscriptError();
    return this.#createNode({ fragment: "thresh", number, subs: subs.reverse() });
  }

  /** An expression of type W, which is wrapped in `a:` or `s:`. */
  #wrapped(): Miniscript {
    const fragment = this.#consume(op.OP_FROMALTSTACK) ? "a" : "s";
    const inner = this.expression();
    if (!this.#consume(fragment === "a" ? op.OP_TOALTSTACK : op.OP_SWAP)) throw new NotMiniscriptError();
    return this.#createNode({ fragment, subs: [inner] });
  }

  #condition(): Miniscript {
    const last = this.expression();
    if (this.#consume(op.OP_ELSE)) {
      const other = this.expression();
      if (this.#consume(op.OP_IF)) return this.#createNode({ fragment: "or_i", subs: [other, last] });
      if (!this.#consume(op.OP_NOTIF)) throw new NotMiniscriptError();
      return this.#createNode({ fragment: "andor", subs: [this.#singleExpression(), last, other] });
    }
    if (this.#consume(op.OP_IF, op.OP_DUP)) return this.#createNode({ fragment: "d", subs: [last] });
    if (this.#consume(op.OP_IF, op.OP_0NOTEQUAL, op.OP_SIZE)) return this.#createNode({ fragment: "j", subs: [last] });
    if (!this.#consume(op.OP_NOTIF)) throw new NotMiniscriptError();
    const fragment = this.#consume(op.OP_IFDUP) ? "or_d" : "or_c";
    return this.#createNode({ fragment, subs: [this.#singleExpression(), last] });
  }

  #createNode(parts: Omit<MiniscriptFields, "isTapscript">): Miniscript {
    if (++this.#nodeCount > MAX_EXPRESSIONS) throw new TooLargeError();
    const node = miniscript({ ...parts, isTapscript: this.#reader.isTapscript });
    if (node.properties === 0) throw new NotMiniscriptError();
    return node;
  }

  #peek(ahead: number): Operation {
    return this.#operations[this.#position + ahead] ?? { code: -1, data: undefined };
  }

  /** Consumes these opcodes if they are next. Undefined matches any opcode. */
  #consume(...codes: readonly (number | undefined)[]): boolean {
    const isNext = codes.every((code, ahead) => code === undefined || this.#peek(ahead).code === code);
    if (isNext) this.#position += codes.length;
    return isNext;
  }

  #peekNumber(ahead: number): number | undefined {
    const { data } = this.#peek(ahead);
    return data && data.length <= 4 && isMinimalNumber(data) ? decodeNumber(data) : undefined;
  }

  #consumeNumber(): number {
    const number = this.#peekNumber(0);
    if (number === undefined) throw new NotMiniscriptError();
    this.#position++;
    return number;
  }
}

function requireKey(key: KeyExpression | undefined): KeyExpression {
  if (!key) throw new NotMiniscriptError();
  return key;
}
