/**
 * Turns the requests of users and operators into changes of the records: to watch an account's address, to take up coins
 * that the bridge has missed, and to refund a stray payment. The bridge's loop acts on them. It alone writes its ledger.
 */
import { areEqual, type Bytes, fromHex, toChecksumAddress, toHex } from "@coracle/evm";
import { outpointOf } from "../bitcoin/block.ts";
import type { BlockSource } from "../bitcoin/follow.ts";
import { addressOf, networkOf } from "../bitcoin/keys.ts";
import type { Unspent } from "../bitcoin/utxos.ts";
import { depositAddressOf } from "../bridge/deposits/deposit-address.ts";
import { mintOfDeposit, uncreditedDeposit } from "../bridge/deposits/deposits.ts";
import { STRAY_ID } from "../bridge/deposits/refunds.ts";
import { encodeUnswept, type UnsweptCoin, unsweptAt } from "../bridge/deposits/unswept.ts";
import { type WatchedAddress, watchUnpaid } from "../bridge/deposits/watch-list.ts";
import { coinAt } from "../bridge/ledger/coins.ts";
import { scannedHeight, scriptOf } from "../bridge/ledger/payout.ts";
import { activeScript, type Vaults, vaultWith } from "../bridge/ledger/vaults.ts";
import { outputIn } from "../custody/decide-sweep.ts";
import { MojaveError } from "../errors.ts";
import { recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";

export interface KnownBridge {
  readonly records: Records;
  readonly vaults: Vaults["list"];
  /** The name of Bitcoin's chain. */
  readonly chain: string;
}

/** Throws `usage`, also for a wrong checksum (EIP-55): coins for a mistyped account are lost. */
export function parseAccount(text: unknown): Bytes {
  if (typeof text !== "string" || !/^0x[0-9a-fA-F]{40}$/.test(text))
    throw new MojaveError("usage", "An account is 0x and 40 hexadecimal digits.");
  const account = fromHex(text.toLowerCase());
  if (/[a-f]/.test(text) && /[A-F]/.test(text) && toChecksumAddress(account) !== text)
    throw new MojaveError("usage", `${text} has a wrong checksum. Copy the account again.`);
  return account;
}

/** Give the address out only once the changes are recorded. */
export function offerAddress({ records, vaults, chain }: KnownBridge, account: Bytes) {
  const vault = vaultWith(vaults, activeScript(records, vaults[0].script));
  if (!vault) throw new MojaveError("refused", "The coins have moved to a vault that CUSTODY lacks.");
  const { script } = depositAddressOf(vaults[0].script, vault, account);
  const changes = watchUnpaid(records, toHex(script), { to: toHex(account), vault: toHex(vault.script) });
  return { address: addressOf(script, chain), changes };
}

/** Every address that this account has had or will get, by its script in hex. */
export const addressesOf = (vaults: Vaults["list"], account: Bytes): ReadonlyMap<string, WatchedAddress> =>
  new Map(
    vaults.map((vault) => [
      toHex(depositAddressOf(vaults[0].script, vault, account).script),
      { to: toHex(account), vault: toHex(vault.script) },
    ]),
  );

/** Those of these outputs, to vaults or to `addresses`, that the bridge does not know. */
export async function missedCoins(
  { records, vaults }: KnownBridge,
  bitcoin: BlockSource,
  outputs: readonly Unspent[],
  addresses: ReadonlyMap<string, WatchedAddress>,
): Promise<readonly UnsweptCoin[]> {
  const missed: UnsweptCoin[] = [];
  for (const output of outputs) {
    const [{ height, isCoinbase }, outpoint, script] = [output, outpointOf(output), toHex(output.script)];
    if (coinAt(records, outpoint) || unsweptAt(records, outpoint)) continue;
    const coin = { outpoint, satoshis: String(output.satoshis), script, height, isCoinbase };
    const address = addresses.get(script);
    if (address) missed.push({ ...coin, ...address });
    // Above that height, it may be an ordinary deposit.
    if (!vaultWith(vaults, output.script) || height > scannedHeight(records)) continue;
    const hash = await bitcoin.hashAt(height);
    const found = hash && outputIn(await bitcoin.block({ height, hash }), outpoint);
    const isCredited = mintOfDeposit(records, output.txid) !== undefined;
    if (found) missed.push({ ...coin, to: found.to && !isCredited ? toHex(found.to) : "" });
  }
  return missed;
}

export const foundChange = (coin: UnsweptCoin): RecordChange => [recordNames.found(coin.outpoint), encodeUnswept(coin)];

/** Without an address, it cancels the order. Throws `usage` or `refused`. */
export function orderRefund({ records, vaults, chain }: KnownBridge, id: string, address: string | undefined) {
  if (!STRAY_ID.test(id)) throw new MojaveError("usage", "Name the payment as transfer does: TXID, or TXID:INDEX.");
  const coin = unsweptAt(records, id);
  const stray = coin?.spentBy ? undefined : (coin ?? uncreditedDeposit(records, "unnamed", id));
  if (!stray)
    throw new MojaveError(
      "refused",
      `${id} is no confirmed payment that waits for a refund. For its state and its id: mojave-sequencer transfer ${id.slice(0, 64)}`,
    );
  if (address !== undefined) {
    const script = scriptOf(address, networkOf(chain));
    if (!script) throw new MojaveError("usage", `This is no address on Bitcoin's chain "${chain}".`);
    if (vaults.some((vault) => areEqual(vault.script, script)))
      throw new MojaveError(
        "usage",
        "This address is the bridge's own. To credit an account, name its deposit-address.",
      );
  }
  const change: RecordChange = [recordNames.refundOrder(id), address === undefined ? undefined : Buffer.from(address)];
  return { satoshis: stray.satoshis, change };
}

/** Tells the audit that a refund to this script is accounted for. It orders no payment. Throws `usage`. */
export function acceptRefund(id: string, script: string): RecordChange {
  if (!STRAY_ID.test(id) || !/^0x[0-9a-f]*$/.test(script))
    throw new MojaveError("usage", "Copy the payment and the script from: mojave-sequencer audit");
  return [recordNames.acceptedRefund(id), Buffer.from(script)];
}
