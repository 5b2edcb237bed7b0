/**
 * Indexes the deposits, bridge payments and forced transactions in Bitcoin's confirmed blocks, so that `checker.ts` can
 * validate the rollup's blocks against them.
 */

import { areEqual, type Bytes, decodeRlp, EMPTY, encodeRlp, fromHex, toHex } from "@coracle/evm";
import { type BitcoinBlock, type BitcoinTransaction, outpointOf } from "../bitcoin/block.ts";
import {
  type BlockSource,
  blockByBlock,
  type ChainUpdate,
  decodeLocator,
  encodeLocator,
  startLocator,
} from "../bitcoin/follow.ts";
import { visitBlock } from "../bridge/blocks/connect-block.ts";
import { accountIn, isCover, receivedIn } from "../bridge/deposits/deposits.ts";
import { sumOf } from "../bridge/ledger/coins.ts";
import { Draft, decodeJson, encodeJson, type YieldNow } from "../bridge/ledger/draft.ts";
import { paymentsIn } from "../bridge/ledger/payments.ts";
import { payoutTagIn, vaultMoveIn } from "../bridge/withdrawals/payout-tag.ts";
import { addForced, findForced, undoForced } from "../forced/queue.ts";
import type { Activation } from "../records/activation.ts";
import { GWEI_PER_SATOSHI } from "../records/mints.ts";
import type { Records } from "../records/records.ts";
import { addTo, amountIn, type CheckerStore, depositKeyOf, names, type Payment, rechecksAfter } from "./accounting.ts";
import { addTakeovers } from "./takeovers.ts";

export interface ReadOptions {
  readonly store: CheckerStore;
  readonly activation: Activation;
  /** Has only the confirmed blocks. */
  readonly bitcoin: BlockSource;
  readonly chainId: bigint;
  readonly yieldNow: YieldNow;
}

interface Coin {
  readonly satoshis: string;
  readonly script: string;
}

/** "0x", and the longest script of an address, 42 bytes, in hex. */
const MAX_SCRIPT_DIGITS = 2 + 2 * 42;

/** The height of the last block that was read; -1 before the first. */
export function scannedHeight(store: Records): number {
  const locator = store.get(names.locator);
  return locator ? decodeLocator(locator)[0].height : -1;
}

/** The script that deposits must pay after that block. */
export const depositScript = (store: Records, activation: Activation): Bytes =>
  store.get(names.script) ?? fromHex(activation.script);

/** The script that took deposits before the block at this height. Undefined if the store has not come that far. */
export function depositScriptBefore(store: Records, activation: Activation, height: number): Bytes | undefined {
  if (scannedHeight(store) < height - 1) return undefined;
  for (const [, undo] of store.list("undo/", { after: names.undo(height - 1) }))
    for (const [name, before] of decodeRlp(undo) as [Bytes, Bytes][])
      if (Buffer.from(name).toString() === names.script) return before.length > 0 ? before : fromHex(activation.script);
  return depositScript(store, activation);
}

/** Reads up to the tip, and calls `onChange` after each write to the store. Rejects with `BitcoinError`. */
export async function readToTip(options: ReadOptions, onChange: () => void): Promise<void> {
  const { store, activation, bitcoin } = options;
  const savedLocator = store.get(names.locator);
  // A locator that begins below `start` would count coins that the bridge does not know.
  if (!savedLocator && (await bitcoin.tip()).height < activation.start - 1) return;
  const locator = savedLocator ? decodeLocator(savedLocator) : await startLocator(bitcoin, activation.start);
  const applyAndNotify = async (step: ChainUpdate) => {
    await applyUpdate(options, step);
    onChange();
  };
  if (!savedLocator) await applyAndNotify({ blocks: [], locator });
  for await (const step of blockByBlock(bitcoin, locator, store)) await applyAndNotify(step);
}

async function applyUpdate({ store, activation, chainId, yieldNow }: ReadOptions, step: ChainUpdate): Promise<void> {
  const draft = new Draft(store);
  if (step.undoneAbove !== undefined) await undoAbove(draft, step.undoneAbove, yieldNow);
  for (const block of step.blocks) {
    await applyBlock(draft, block, { activation, chainId, yieldNow });
    // Nothing may yield from here to the write: a block of the rollup could name one of these meanwhile.
    if (block.height >= activation.from) addForced(draft, block, await findForced(block, chainId, yieldNow));
  }
  const changes = draft.drainChanges();
  store.write([...changes, ...rechecksAfter(store, changes), [names.locator, encodeLocator(step.locator)]]);
}

/** Applies a block, and writes an undo record with the values that it overwrites. */
async function applyBlock(
  outer: Draft,
  block: BitcoinBlock,
  { activation, chainId, yieldNow }: Pick<ReadOptions, "activation" | "chainId" | "yieldNow">,
): Promise<void> {
  const draft = new Draft(outer);
  let vaultScript = depositScript(draft, activation);
  addTakeovers(draft, block, chainId, vaultScript);
  await visitBlock(block, yieldNow, (transaction) => {
    vaultScript = applyTransaction(draft, transaction, vaultScript, block.height >= activation.from);
  });
  const changes = draft.drainChanges();
  if (changes.length === 0) return;
  outer.set(
    names.undo(block.height),
    encodeRlp(changes.map(([name]) => [Buffer.from(name), outer.get(name) ?? EMPTY])),
  );
  for (const [name, value] of changes) put(outer, name, value);
}

/** Returns the bridge's script after the transaction. */
function applyTransaction(
  draft: Draft,
  transaction: BitcoinTransaction,
  previousScript: Bytes,
  countsDeposits: boolean,
): Bytes {
  const spent = transaction.inputs.flatMap((input) => {
    const name = names.coin(outpointOf(input));
    const coin = draft.get(name);
    if (coin) draft.delete(name);
    return coin ? [decodeJson<Coin>(coin)] : [];
  });
  // Only the current vault (bridge address) can pay withdrawals, or name the next vault.
  const spendsFromVault = spent.some(({ script }) => script === toHex(previousScript));
  const vaultScript = (spendsFromVault && vaultMoveIn(transaction)?.script) || previousScript;
  if (!areEqual(vaultScript, previousScript)) draft.set(names.script, Uint8Array.from(vaultScript));
  const received = receivedIn(transaction, vaultScript);
  for (const { outpoint, satoshis } of received)
    draft.set(names.coin(outpoint), encodeJson({ satoshis, script: toHex(vaultScript) }));
  if (spendsFromVault) addPayments(draft, transaction, spent, vaultScript);
  else if (spent.length === 0 && received.length > 0 && countsDeposits)
    addDeposit(draft, transaction, sumOf(received) * GWEI_PER_SATOSHI);
  return vaultScript;
}

function addDeposit(draft: Draft, { id, outputs }: BitcoinTransaction, gwei: bigint): void {
  const to = accountIn(outputs);
  if (!to) return;
  const sum = names.deposited(depositKeyOf(to, gwei));
  addTo(draft, sum, gwei);
  draft.set(names.deposit(id), encodeJson({ to: toHex(to), gwei, total: amountIn(draft, sum) }));
  if (isCover(outputs)) addTo(draft, names.covered, gwei);
}

function addPayments(draft: Draft, transaction: BitcoinTransaction, spent: readonly Coin[], vaultScript: Bytes): void {
  if (!payoutTagIn(transaction)) return;
  const inputSum = spent.reduce((sum, { satoshis }) => sum + BigInt(satoshis), 0n);
  const fee = transaction.outputs.reduce((rest, { value }) => rest - value, inputSum);
  for (const [index, { script, satoshis, numbers }] of paymentsIn(transaction, fee, vaultScript, 0n).entries()) {
    const payment: Payment = {
      gwei: String(BigInt(satoshis[0]) * GWEI_PER_SATOSHI),
      first: numbers[0],
      last: numbers[1],
    };
    // No address has a longer script, and a record's name is limited.
    if (script.length <= MAX_SCRIPT_DIGITS)
      draft.set(names.payment(script, outpointOf({ txid: transaction.id, index })), encodeJson(payment));
  }
}

async function undoAbove(draft: Draft, height: number, yieldNow: YieldNow): Promise<void> {
  const after = height < 0 ? "undo/" : names.undo(height);
  for (const [name, value] of [...draft.list("undo/", { after })].reverse()) {
    for (const [key, before] of decodeRlp(value) as [Bytes, Bytes][]) put(draft, Buffer.from(key).toString(), before);
    draft.delete(name);
    await yieldNow();
  }
  await undoForced(draft, height, yieldNow);
}

function put(draft: Draft, name: string, value: Bytes | undefined): void {
  if (value?.length) draft.set(name, value);
  else draft.delete(name);
}
