/** `eth_createAccessList`: finds the accounts and slots that a call accesses (EIP-2930). */
import { toHex } from "../../bytes/hex.ts";
import { toWord } from "../../bytes/integers.ts";
import { createdAddress } from "../../crypto/address.ts";
import { InvalidTransaction } from "../../execute/errors.ts";
import type { Step, Tracer } from "../../execute/tracer.ts";
import type { Address, Hash, TransactionResult } from "../../types.ts";
import { failed } from "../errors.ts";
import type { CallArguments } from "./arguments.ts";
import type { BlockState, CallExecutor, CallSettings } from "./caller.ts";

export type AccessList = readonly { readonly address: Address; readonly storageKeys: readonly Hash[] }[];

/** The opcodes that access an account, and the stack position of its address, counted from the top. */
const addressPositions: ReadonlyMap<number, number> = new Map([
  [0x31, 0], // BALANCE
  [0x3b, 0], // EXTCODESIZE
  [0x3c, 0], // EXTCODECOPY
  [0x3f, 0], // EXTCODEHASH
  [0xff, 0], // SELFDESTRUCT
  [0xf1, 1], // CALL
  [0xf2, 1], // CALLCODE
  [0xf4, 1], // DELEGATECALL
  [0xfa, 1], // STATICCALL
]);
const storageOpcodes: ReadonlySet<number> = new Set([0x54, 0x55]);

/** The maximum number of rounds, because a contract may react to the gas cost of its access list. */
const MAX_ROUNDS = 20;

/**
 * Lists the cold accounts and slots that the call accesses. A list changes the gas that contracts see, and may
 * therefore change what they do. So the call is repeated until the list stays the same.
 */
export function createAccessList(
  caller: CallExecutor,
  base: BlockState,
  given: CallArguments,
  settings: CallSettings,
): { readonly list: AccessList; readonly result: TransactionResult } {
  const call = caller.prepare(base, given, { deadline: caller.deadline(), ...settings });
  const { from, to, authorizationList = [] } = call.message;
  const nonce = given.nonce ?? base.state.account(from)?.nonce ?? 0n;
  // These accounts are always warm.
  const warm = new Set([
    ...[from, to ?? createdAddress(from, nonce), call.block.coinbase].map(toHex),
    ...[...caller.precompiles.options.precompiles(call.rules).keys()].map((name) => `0x${name}`),
    ...authorizationList.flatMap(({ authority }) => (authority ? [toHex(authority)] : [])),
  ]);
  const gas = caller.capGas(given.gas);
  const touched = new AccessRecorder(warm, call.message.accessList ?? []);
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const list = touched.list();
    const { size } = touched;
    try {
      const result = call.run(gas, { accessList: list }, touched);
      if (touched.size === size) return { list, result };
    } catch (error) {
      throw error instanceof InvalidTransaction ? failed(`failed to apply transaction: err: ${error.message}`) : error;
    }
  }
  throw failed("the access list changes with every execution");
}

/** Records accessed accounts and slots. The record only grows, so equal sizes mean equal lists. */
class AccessRecorder implements Tracer {
  readonly opcodes = new Set([...addressPositions.keys(), ...storageOpcodes]);
  readonly #warm: ReadonlySet<string>;
  readonly #accounts = new Map<string, { readonly address: Address; readonly keys: Map<string, Hash> }>();
  size = 0;

  constructor(warm: ReadonlySet<string>, list: AccessList) {
    this.#warm = warm;
    for (const { address, storageKeys } of list) {
      if (storageKeys.length === 0 && warm.has(toHex(address))) continue;
      this.#add(address);
      for (const key of storageKeys) this.#addSlot(address, key);
    }
  }

  step(step: Step): void {
    if (storageOpcodes.has(step.opcode) && step.stackSize > 0) this.#addSlot(step.address, toWord(step.stack(0)));
    const depth = addressPositions.get(step.opcode);
    if (depth === undefined || step.stackSize <= depth) return;
    const address = toWord(step.stack(depth)).slice(12);
    if (!this.#warm.has(toHex(address))) this.#add(address);
  }

  list(): AccessList {
    const entries = [...this.#accounts.values()].sort((a, b) => Buffer.compare(a.address, b.address));
    return entries.map(({ address, keys }) => ({
      address,
      storageKeys: [...keys.keys()].sort().map((name) => keys.get(name)!),
    }));
  }

  #add(address: Address): Map<string, Hash> {
    const name = toHex(address);
    const known = this.#accounts.get(name);
    if (known) return known.keys;
    const keys = new Map<string, Hash>();
    this.#accounts.set(name, { address: address.slice(), keys });
    this.size++;
    return keys;
  }

  #addSlot(address: Address, key: Hash): void {
    const keys = this.#add(address);
    const name = toHex(key);
    if (keys.has(name)) return;
    keys.set(name, key);
    this.size++;
  }
}
