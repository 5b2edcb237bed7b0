import { areEqual } from "../../bytes/bytes.ts";
import { toHex, toQuantity } from "../../bytes/hex.ts";
import { padStart, toWord } from "../../bytes/integers.ts";
import { EMPTY_CODE_HASH } from "../../crypto/keccak.ts";
import type { FrameStart, Step } from "../../execute/tracer.ts";
import type { Address, Hash, StateReader } from "../../types.ts";
import type { ResponseBudget } from "../budget.ts";
import { failed } from "../errors.ts";
import { opcodes } from "./opcodes.ts";
import type { TracedTransaction, TraceRecorder, TracerFactory } from "./tracers.ts";

interface Options {
  readonly diffMode: boolean;
  readonly disableCode: boolean;
  readonly disableStorage: boolean;
  readonly includeEmpty: boolean;
}

interface TouchedAccount {
  readonly address: Address;
  readonly slots: Map<string, Hash>;
}

interface AccountJson {
  balance?: string;
  nonce?: number;
  code?: string;
  codeHash?: string;
  storage?: Record<string, string>;
}

/** Geth's `prestateTracer`: the state that a transaction needs or, with `diffMode`, its changes (before and after). */
export const prestateTracer: TracerFactory = (transaction, config, budget) => {
  const options = {
    diffMode: config.diffMode === true,
    disableCode: config.disableCode === true,
    disableStorage: config.disableStorage === true,
    includeEmpty: config.includeEmpty === true,
  };
  if (options.diffMode && options.includeEmpty) throw failed("cannot use diffMode with includeEmpty");
  return new PrestateTracer(transaction, options, budget);
};

/** The opcodes that access an account, and the stack position of its address, counted from the top. */
const addressPositions: ReadonlyMap<number, number> = new Map([
  [opcodes.balance, 0],
  [opcodes.extcodesize, 0],
  [opcodes.extcodecopy, 0],
  [opcodes.extcodehash, 0],
  [opcodes.selfdestruct, 0],
]);

/** The approximate JSON size of an account without its code, and of a slot. */
const ACCOUNT_BYTES = 180;
const SLOT_BYTES = 140;

class PrestateTracer implements TraceRecorder {
  readonly opcodes = new Set([...addressPositions.keys(), opcodes.sload, opcodes.sstore]);
  readonly #transaction: TracedTransaction;
  readonly #options: Options;
  readonly #budget: ResponseBudget;
  readonly #before: StateReader;
  readonly #touched = new Map<string, TouchedAccount>();

  constructor(transaction: TracedTransaction, options: Options, budget: ResponseBudget) {
    this.#budget = budget;
    this.#transaction = transaction;
    this.#options = options;
    this.#before = transaction.before();
    const { from, to, coinbase, authorities } = transaction;
    for (const address of [from, to, coinbase, ...authorities]) this.#touch(address);
  }

  enter({ to }: FrameStart): void {
    this.#touch(to);
  }

  step(step: Step): void {
    const { opcode, stackSize } = step;
    const depth = addressPositions.get(opcode);
    if (depth !== undefined && stackSize > depth) this.#touch(toWord(step.stack(depth)).slice(12));
    if (this.#options.disableStorage || stackSize === 0) return;
    if (opcode !== opcodes.sload && opcode !== opcodes.sstore) return;
    const key = toWord(step.stack(0));
    this.#touch(step.address).slots.set(toHex(key), key);
  }

  result(): string {
    if (this.#options.diffMode) return JSON.stringify(this.#diff());
    const shown = [...this.#touched].flatMap(([name, touched]) => {
      const account = this.#accountJson(this.#before, touched);
      return this.#options.includeEmpty || exists(account) ? [[name, account] as const] : [];
    });
    return JSON.stringify(Object.fromEntries(shown));
  }

  #touch(address: Address): TouchedAccount {
    const name = toHex(address);
    const known = this.#touched.get(name);
    if (known) return known;
    const touched = { address: address.slice(), slots: new Map<string, Hash>() };
    this.#touched.set(name, touched);
    // If the account delegates to another account's code, that one is read as well (EIP-7702).
    const code = this.#transaction.rules.isPrague ? codeOf(this.#before, address) : undefined;
    if (code?.length === 23 && toHex(code.subarray(0, 3)) === "0xef0100") this.#touch(code.subarray(3));
    return touched;
  }

  #accountJson(state: StateReader, { address, slots }: TouchedAccount): AccountJson {
    const { balance = 0n, nonce = 0n, codeHash = EMPTY_CODE_HASH } = state.account(address) ?? {};
    const hasCode = !areEqual(codeHash, EMPTY_CODE_HASH);
    const code = hasCode && !this.#options.disableCode ? state.code(codeHash) : undefined;
    this.#budget.spend(ACCOUNT_BYTES + slots.size * SLOT_BYTES + 2 * (code?.length ?? 0));
    const storage = [...slots].map(([name, key]) => [name, wordOf(state, address, key)] as const);
    return {
      balance: toQuantity(balance),
      ...(nonce > 0n && { nonce: Number(nonce) }),
      ...(hasCode && { codeHash: toHex(codeHash) }),
      ...(code && { code: toHex(code) }),
      ...(storage.length > 0 && { storage: Object.fromEntries(storage) }),
    };
  }

  /** In `pre`, each changed account is complete except for unchanged slots. `post` has only the changed fields. */
  #diff() {
    const after = this.#transaction.after();
    const [pre, post]: [Record<string, AccountJson>, Record<string, AccountJson>] = [{}, {}];
    for (const [name, touched] of this.#touched) {
      const [old, now] = [this.#accountJson(this.#before, touched), this.#accountJson(after, touched)];
      const isGone = after.account(touched.address) === undefined;
      const changes = changedFields(old, now);
      if (Object.keys(changes).length === 0) continue;
      if (exists(old)) pre[name] = withChangedSlots(old, now);
      if (!isGone) post[name] = changes;
    }
    return { post, pre };
  }
}

const zeroWord = `0x${"0".repeat(64)}`;

function changedFields(old: AccountJson, now: AccountJson): AccountJson {
  const storage = changedSlots(now, old).filter(([, value]) => value !== zeroWord);
  const hasStorageChanged = changedSlots(old, now).length > 0;
  return {
    ...(now.balance !== old.balance && { balance: now.balance! }),
    ...(now.nonce !== old.nonce && { nonce: now.nonce ?? 0 }),
    ...(now.codeHash !== old.codeHash && { codeHash: now.codeHash ?? toHex(EMPTY_CODE_HASH) }),
    ...(now.code !== old.code && { code: now.code ?? "0x" }),
    ...(hasStorageChanged && { storage: Object.fromEntries(storage) }),
  };
}

/** Returns the slots whose value differs in `other`. */
const changedSlots = ({ storage = {} }: AccountJson, other: AccountJson) =>
  Object.entries(storage).filter(([key, value]) => other.storage?.[key] !== value);

function withChangedSlots(old: AccountJson, now: AccountJson): AccountJson {
  const { storage: _, ...account } = old;
  const storage = changedSlots(old, now).filter(([, value]) => value !== zeroWord);
  return storage.length === 0 ? account : { ...account, storage: Object.fromEntries(storage) };
}

/** As in geth, slots don't count: a constructor accesses those of an account that did not exist before. */
const exists = ({ balance, nonce, codeHash }: AccountJson): boolean =>
  balance !== "0x0" || nonce !== undefined || codeHash !== undefined;

const codeOf = (state: StateReader, address: Address) => {
  const account = state.account(address);
  return account && state.code(account.codeHash);
};

const wordOf = (state: StateReader, address: Address, key: Hash): string =>
  toHex(padStart(state.storage(address, key) ?? new Uint8Array(0), 32));
