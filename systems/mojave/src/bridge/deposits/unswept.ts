/**
 * Tracks unswept coins: outputs to an address of the bridge that are no deposit. They pay an account's own address, a
 * vault that does not take deposits at that point of the chain, or are in a coinbase.
 *
 * Invariant: each output to a watched address is either in the reserves (`coins.ts`) or tracked here, never both. An
 * unswept coin is neither held nor owed, and nothing is minted for it. It ends by being spent: in a forward, which is an
 * ordinary deposit, or in a refund. Bitcoin spends it once, so it ends once, whatever the records have forgotten.
 */
import { areEqual, type Bytes, toHex } from "@coracle/evm";
import { type BitcoinTransaction, outpointOf } from "../../bitcoin/block.ts";
import { recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { type Draft, decodeJson, encodeJson, walk, type YieldNow } from "../ledger/draft.ts";
import type { Vault } from "../ledger/vaults.ts";
import { payoutTagIn, REFUND, VAULT_MOVE } from "../withdrawals/payout-tag.ts";
import { depositAddressOf } from "./deposit-address.ts";
import { accountIn, mintOfDeposit, receivedIn } from "./deposits.ts";
import { watchedAddress, watchForGood } from "./watch-list.ts";

/** As it is stored. Scripts and the account are in hex. */
export interface UnsweptCoin {
  readonly outpoint: string;
  readonly satoshis: string;
  readonly script: string;
  /** Empty if it is not to be forwarded. */
  readonly to: string;
  readonly height: number;
  /** For a payment to an account's address: the vault whose keys spend it. */
  readonly vault?: string;
  readonly isCoinbase?: boolean;
  /** The transaction that has spent it, and the height of its block. */
  readonly spentBy?: string | undefined;
  readonly spentAt?: number | undefined;
  readonly isRefunded?: boolean | undefined;
}

/** Where a transaction is, and the bridge's vaults at that point. */
export interface ChainPosition {
  readonly height: number;
  readonly isCoinbase: boolean;
  readonly vaultScript: Bytes;
  readonly formerScripts: readonly Bytes[];
  /** All vaults of the setting, also those that the coins have not reached. */
  readonly vaults: readonly Vault[];
}

/** Released versions forward all that is under `late/`, so that has only what they know: named coins of former vaults. */
const OPEN = [recordNames.late(""), recordNames.unswept("")] as const;
const SWEPT = recordNames.swept("");
export const ARRIVING = recordNames.arriving("");
const ALL = [...OPEN, SWEPT, ARRIVING];
/** Above the size of a forward with 15 signatures. */
const MAX_FORWARD_BYTES = 2_000;

export const encodeUnswept = ({ outpoint: _, ...stored }: UnsweptCoin): Bytes => encodeJson(stored);

export const decodeUnswept = (name: string, value: Bytes): UnsweptCoin => ({
  ...decodeJson<UnsweptCoin>(value),
  outpoint: name.slice(name.indexOf("/") + 1),
});

/** Undefined until it has enough confirmations. It may be spent. */
export function unsweptAt(records: Records, outpoint: string): UnsweptCoin | undefined {
  for (const prefix of [...OPEN, SWEPT]) {
    const found = records.get(prefix + outpoint);
    if (found) return decodeUnswept(prefix + outpoint, found);
  }
  return undefined;
}

/** Those of one transaction, in any state. */
export function unsweptOf(records: Records, id: string): readonly UnsweptCoin[] {
  const coins = ALL.flatMap((prefix) => Array.from(records.list(`${prefix}${id}:`), (row) => decodeUnswept(...row)));
  return [...new Map(coins.toReversed().map((coin) => [coin.outpoint, coin])).values()].reverse();
}

/** The unspent ones, largest first. Those at accounts' addresses are here from their first confirmation on. */
export async function unspentUnswept(records: Records, yieldNow: YieldNow): Promise<readonly UnsweptCoin[]> {
  const coins = new Map<string, UnsweptCoin>();
  for (const prefix of [ARRIVING, ...OPEN])
    await walk({ records, yieldNow }, prefix, (name, value) => {
      const coin = decodeUnswept(name, value);
      if (!coin.spentBy) coins.set(coin.outpoint, coin);
    });
  return [...coins.values()].sort((a, b) => Number(b.satoshis) - Number(a.satoshis));
}

/** A transaction's outputs to accounts' addresses. */
export const paidToAccounts = (records: Records, { id, outputs }: BitcoinTransaction, height: number) =>
  outputs.flatMap(({ script, value }, index): UnsweptCoin[] => {
    const watched = watchedAddress(records, script);
    if (!watched) return [];
    const outpoint = outpointOf({ txid: id, index });
    return [{ outpoint, satoshis: String(value), script: toHex(script), height, ...watched }];
  });

/** Records which unswept coins a confirmed transaction spends and makes. */
export function applyUnswept(draft: Draft, transaction: BitcoinTransaction, position: ChainPosition): void {
  const { height, isCoinbase, vaultScript, formerScripts, vaults } = position;
  const coinbase = isCoinbase ? { isCoinbase } : {};
  if (!applySpends(draft, transaction, height)) {
    relearnAddress(draft, transaction, position);
    relearnPayment(draft, transaction, position);
  }
  for (const coin of paidToAccounts(draft, transaction, height)) addUnswept(draft, { ...coin, ...coinbase });
  for (const [index, { script, value }] of transaction.outputs.entries()) {
    const isActive = areEqual(script, vaultScript);
    const isFormer = formerScripts.some((former) => areEqual(former, script));
    if (isActive ? !isCoinbase : !isFormer && !vaults.some((vault) => areEqual(vault.script, script))) continue;
    // A reorg can put a credited deposit on the other side of a move. Forwarding it would credit it again.
    const isCredited = mintOfDeposit(draft, transaction.id) !== undefined && !pays(transaction, vaultScript);
    const account = isCoinbase || isCredited ? undefined : accountIn(transaction.outputs);
    const outpoint = outpointOf({ txid: transaction.id, index });
    const coin = {
      outpoint,
      satoshis: String(value),
      script: toHex(script),
      to: account ? toHex(account) : "",
      height,
    };
    if (account && isFormer) draft.set(recordNames.late(outpoint), encodeUnswept(coin));
    else addUnswept(draft, { ...coin, ...coinbase });
  }
}

const pays = (transaction: BitcoinTransaction, script: Bytes): boolean => receivedIn(transaction, script).length > 0;

export function addUnswept(draft: Draft, coin: UnsweptCoin): void {
  draft.set(recordNames.unswept(coin.outpoint), encodeUnswept(coin));
  if (coin.vault) draft.set(...watchForGood(coin.script, { to: coin.to, vault: coin.vault }));
}

/** Returns whether it spends any. */
function applySpends(draft: Draft, transaction: BitcoinTransaction, height: number): boolean {
  let hasSpent = false;
  for (const outpoint of transaction.inputs.map(outpointOf))
    for (const name of [recordNames.late(outpoint), recordNames.unswept(outpoint)]) {
      const found = draft.get(name);
      if (!found) continue;
      hasSpent = true;
      const isRefunded = payoutTagIn(transaction)?.first === REFUND || undefined;
      const spent = encodeUnswept({
        ...decodeUnswept(name, found),
        spentBy: transaction.id,
        spentAt: height,
        isRefunded,
      });
      draft.delete(name);
      draft.set(name === recordNames.late(outpoint) ? name : SWEPT + outpoint, spent);
      if (isForward(transaction)) draft.set(recordNames.forward(outpoint), Uint8Array.from(transaction.bytes));
    }
  return hasSpent;
}

const isForward = (transaction: BitcoinTransaction): boolean =>
  payoutTagIn(transaction)?.first === VAULT_MOVE &&
  transaction.outputs.length === 2 &&
  transaction.bytes.length <= MAX_FORWARD_BYTES;

/** A forward of an unknown coin shows that a restore has lost its account's address. Users pay an address again. */
function relearnAddress(draft: Draft, transaction: BitcoinTransaction, { vaults, vaultScript }: ChainPosition): void {
  const account = isForward(transaction) && pays(transaction, vaultScript) && accountIn(transaction.outputs);
  const vault = account && vaults.find(({ script }) => areEqual(script, vaultScript));
  if (!account || !vault) return;
  const { script } = depositAddressOf((vaults[0] as Vault).script, vault, account);
  draft.set(...watchForGood(toHex(script), { to: toHex(account), vault: toHex(vaultScript) }));
}

/** Users know their payment's txid, not its forward's. If that were unknown, they might pay again. */
function relearnPayment(draft: Draft, transaction: BitcoinTransaction, position: ChainPosition): void {
  const { id, inputs, outputs } = transaction;
  const input = inputs.length === 1 && isForward(transaction) && accountIn(outputs) && inputs[0];
  if (input && [position.vaultScript, ...position.formerScripts].some((script) => pays(transaction, script)))
    draft.set(recordNames.forwardedBy(outpointOf(input)), Buffer.from(id));
}

/** After a Bitcoin reorg, reverts the coins and spends above `height`. */
export async function undoUnswept(draft: Draft, height: number, yieldNow: YieldNow): Promise<void> {
  for (const prefix of [...OPEN, SWEPT])
    await walk({ records: draft, yieldNow }, prefix, (name, value) => {
      const { spentBy: _, isRefunded: __, spentAt, ...coin } = decodeUnswept(name, value);
      if ((spentAt ?? coin.height) <= height) return;
      draft.delete(name);
      if (coin.height <= height)
        draft.set(prefix === SWEPT ? recordNames.unswept(coin.outpoint) : name, encodeUnswept(coin));
    });
}
