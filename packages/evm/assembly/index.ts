/**
 * The exports of the EVM's WebAssembly module, in AssemblyScript. TypeScript writes arguments to the buffer `exchange`
 * as 32-byte big-endian words, and reads results from there.
 */
import { CALL, invoke, setTraced } from "./calls";
import { addCode, codeByHash, limitCodes, search } from "./code";
import { addressByNonce, construct } from "./create";
import { buyGas, settleGas, warmDelegate } from "./fees";
import * as frames from "./frame";
import { Frame, frameValue, logs, logsSize, refund, resetTransaction, root, stackEnd } from "./frame";
import { clearJournal, journalField, position, undo } from "./journal";
import { keccak, keccakWord } from "./keccak";
import { freeLargeBuffers } from "./memory";
import { warmAddress, warmSlotOf } from "./operations";
import { fork, SPURIOUS_DRAGON, useFork } from "./rules";
import { setBlobs } from "./perform";
import { isAborted, run } from "./run";
import {
  Account,
  account,
  accountBalance,
  accountCodeHash,
  addPrecompile,
  burntBalance,
  clearState,
  find,
  loadSlot,
  nextTransaction,
  removeAccounts,
  slot,
  slotValue,
  touch,
} from "./state";
import { setSeed } from "./table";
import { copy, swap } from "./word";

export { changesSize, writeChanges } from "./changes";
export { setHotAfter } from "./code";
export * from "./layout";
export { finish, halt, perform } from "./perform";
export { keccakAbsorb, keccakEnd, keccakStart } from "./keccak";
export { watch } from "./run";
export { reportAllOpcodes, reportOpcode } from "./watch";
export { clearPrecompiles } from "./state";
export { bailOut, detach, expandForWord, jump, resume, startCallAt } from "./translated";
export { keccak, setSeed, setTraced };
export function wasAborted(): bool {
  return isAborted;
}

export const exchange = memory.data(1024, 8);
const word = memory.data(32, 8);
const key = memory.data(32, 8);

/** Starts a block. `number` is one of the forks in rules.ts. */
export function begin(number: i32): void {
  limitCodes();
  clearState();
  useFork(number);
}

/** Sets the flags of `Account.precompile` for the address in `exchange`. */
export function setPrecompile(flags: u32): void {
  swap(word, exchange);
  addPrecompile(word, flags);
}

let input: usize = 0;
let inputCapacity: u32 = 0;

/** Returns a buffer for calldata or other input, which is valid until the next call of this function. */
export function inputBuffer(size: u32): usize {
  if (size <= inputCapacity) return input;
  if (input != 0) heap.free(input);
  inputCapacity = max(65536, size);
  input = heap.alloc(inputCapacity);
  return input;
}

export function beginTransaction(keepsJournal: bool): void {
  if (!keepsJournal) clearJournal();
  nextTransaction();
  resetTransaction();
  setBlobs(0, 0);
}

export function endTransaction(): void {
  removeAccounts(fork >= SPURIOUS_DRAGON);
  freeLargeBuffers();
}

export function useBlobs(at: usize, count: u32): void {
  setBlobs(at, count);
}

/** Charges the sender for gas. `buyGas` describes the arguments in `exchange`. */
export function startTransaction(gas: u64, isCreation: bool): void {
  buyGas(exchange, gas, isCreation);
}
export function payGas(used: u64, left: u64): void {
  settleGas(exchange, used, left);
}

/** Replaces the address in `exchange` with nonce (8 bytes, little endian), balance and code hash. False if absent. */
export function readAccount(): bool {
  swap(word, exchange);
  const found = account(word);
  const at = changetype<usize>(found);
  store<u64>(exchange, found.nonce);
  swap(exchange + 8, at + accountBalance);
  swap(exchange + 40, at + accountCodeHash);
  return found.exists != 0;
}

/** Writes to `exchange` the wei that were burnt with the accounts destroyed in this block. */
export function readBurnt(): void {
  swap(exchange, burntBalance);
}

/** `exchange` holds the address and the balance. */
export function writeBalance(): void {
  swap(word, exchange);
  const found = account(word);
  touch(found);
  journalField(changetype<usize>(found) + accountBalance, 32);
  swap(changetype<usize>(found) + accountBalance, exchange + 32);
}

export function writeNonce(nonce: u64): void {
  swap(word, exchange);
  const found = account(word);
  touch(found);
  journalField(changetype<usize>(found) + offsetof<Account>("nonce"), 8);
  found.nonce = nonce;
}

/** Gives the address in `exchange` the code that lies at `at`. */
export function writeCode(at: usize, size: u32): void {
  swap(word, exchange);
  const found = account(word);
  touch(found);
  keccakWord(key, at, size);
  addCode(key, at, size);
  journalField(changetype<usize>(found) + accountCodeHash, 32);
  copy(changetype<usize>(found) + accountCodeHash, key);
}

/** Returns a pointer to the code whose hash is in `exchange`, and writes its size there (4 bytes). */
export function readCode(): usize {
  swap(word, exchange);
  const code = codeByHash(word);
  store<u32>(exchange, code.size);
  return code.bytes;
}

/** `exchange` holds the address and the key. The value replaces the address. */
export function readStorage(): void {
  swap(word, exchange);
  swap(key, exchange + 32);
  const found = slot(account(word), key);
  loadSlot(found);
  swap(exchange, changetype<usize>(found) + slotValue);
}

/** `exchange` holds the address, the key and the value. */
export function writeStorage(): void {
  swap(word, exchange);
  swap(key, exchange + 32);
  const found = slot(account(word), key);
  loadSlot(found);
  journalField(changetype<usize>(found) + slotValue, 32);
  swap(changetype<usize>(found) + slotValue, exchange + 64);
}

/** All slots of the address in `exchange` are 0 from now on. */
export function clearStorage(): void {
  swap(word, exchange);
  const found = account(word);
  journalField(changetype<usize>(found) + offsetof<Account>("clearings"), 4);
  found.clearings++;
}

export function warm(): void {
  swap(word, exchange);
  warmAddress(word);
}

export function warmStorage(): void {
  swap(word, exchange);
  swap(key, exchange + 32);
  warmSlotOf(find(word), key);
}

/**
 * Runs a transaction's top-level call or creation, and returns the gas left. `exchange` holds sender, recipient and
 * value, and the calldata is at `at`. A creation ignores the recipient, and increments the sender's nonce.
 */
export function execute(isCreation: bool, gas: i64, at: usize, size: u32): i64 {
  swap(word, exchange);
  const sender = account(word);
  root.depth = -1;
  root.account = changetype<usize>(sender);
  root.gas = 0;
  root.sp = stackEnd - 32;
  root.isStatic = 0;
  root.returnedSize = 0;
  const first = frames.childOf(root);
  first.resultAt = 0;
  first.resultSize = 0;
  const value = changetype<usize>(root) + frameValue;
  swap(value, exchange + 64);
  if (isCreation) {
    addressByNonce(sender, sender.nonce);
    run(construct(root, 0xf0, gas, value, at, size)); // 0xf0 is CREATE.
  } else {
    swap(word, exchange + 32);
    const recipient = account(word);
    warmDelegate(recipient);
    run(invoke(root, CALL, recipient, gas, value, at, size));
  }
  return root.gas;
}

/** Why the last `execute` ended. */
export function outcome(): u32 {
  return frames.lastReason;
}
export function outputAt(): usize {
  return root.returned;
}
export function outputSize(): u32 {
  return root.returnedSize;
}
/** Writes the address of the contract that the last `execute` created to `exchange`. */
export function createdAddress(): void {
  swap(exchange, root.sp);
}
export function refunded(): i64 {
  return refund;
}
export function refundMore(amount: i64): void {
  frames.addRefund(amount);
}
export function logsAt(): usize {
  return logs;
}
export function logsEnd(): u32 {
  return logsSize;
}
/** Returns a buffer for a log of a custom precompile. frame.ts describes its layout. */
export function logBuffer(size: u32): usize {
  return frames.addLog(size);
}

/** Returns a pointer to the cached `Code` whose hash is in `exchange`, or 0. */
export function findCode(): usize {
  swap(word, exchange);
  return search(word);
}

export function journalPosition(): u32 {
  return position;
}
export function undoTo(to: u32): void {
  undo(to);
}
