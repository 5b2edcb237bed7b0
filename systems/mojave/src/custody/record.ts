/**
 * Stores the setting CUSTODY, which says who holds the bridge's coins, in the sequencers' replicated database. So they
 * agree on it, and never fall back to their own key.
 *
 * @format mojave: Coins in vaults
 * `CUSTODY` takes effect once no older sequencer follows the leader. It adds the records `custody`, `vault/`, `late/`
 * and `first-for-signers`, and a fifth field of `coin/`.
 * @since 0.1.0: previews must never lead. They can't pay withdrawals. They also give out the address of the sequencers'
 * key, and signers don't count deposits to that address.
 */

import { type Bytes, toHex } from "@coracle/evm";
import { decodeLocator } from "../bitcoin/follow.ts";
import { bitcoinKey, taprootOf } from "../bitcoin/keys.ts";
import { KEY_INPUT_SIZE } from "../bridge/ledger/plan.ts";
import { rotatedScripts, type Vaults, vaultWith } from "../bridge/ledger/vaults.ts";
import { MojaveError } from "../errors.ts";
import { successorsIn } from "../leader/key-history.ts";
import { keyHistoryIn } from "../leader/rotation.ts";
import { activationIn } from "../records/activation.ts";
import { bitcoinChainName, recordNames, textIn } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import type { CustodyRecords } from "./overview.ts";
import { checkCustody, parseCustody, scriptsOf } from "./setting.ts";

/** Undefined if the sequencers' key holds the coins, and no multisig is configured. */
export const custodyIn = (records: Records): string | undefined => textIn(records, recordNames.custody);

/** Oldest first. Call it only once the bridge has begun. `chain` is the name of Bitcoin's chain. */
export function vaultsIn(records: Records, chain: string): Vaults["list"] {
  const custody = custodyIn(records);
  if (custody) return parseCustody(custody, chain).vaults;
  const key = bitcoinKey(records.get(recordNames.key) as Bytes, "deposits");
  return [{ ...taprootOf(key, chain), inputSize: KEY_INPUT_SIZE }];
}

/** Throws `refused` if the bridge has not begun. */
export function custodyRecords(records: Records): CustodyRecords {
  const [address, locator] = [textIn(records, recordNames.bridgeAddress), records.get(recordNames.bridgeLocator)];
  const chain = bitcoinChainName(records);
  if (!address || !locator || !chain)
    throw new MojaveError("refused", "The bridge has never read Bitcoin. To see why: mojave-sequencer health");
  const fromHeight = (decodeLocator(locator).at(-1)?.height ?? 0) + 1;
  return { address, chain, fromHeight, custody: custodyIn(records) };
}

/** What a restore must know to find the right `CUSTODY`. Scripts are in hex. */
export interface RecordedVaults {
  readonly custody: string | undefined;
  /** The script with which the bridge began. Undefined if the records don't show that it has. */
  readonly firstScript: string | undefined;
  /** The script that the sequencers' key spends. */
  readonly keyScript: string | undefined;
}

export function recordedVaults(records: Records): RecordedVaults {
  const [key, custody] = [records.get(recordNames.key), custodyIn(records)];
  const keyScript = key && toHex(taprootOf(bitcoinKey(key, "deposits"), "main").script);
  const startScript = records.get(recordNames.bridgeLocator) && (scriptsOf(custody)[0] ?? keyScript);
  return { custody, firstScript: activationIn(records)?.script ?? startScript, keyScript };
}

/**
 * Throws `config` if the text contradicts the bridge's past. `chain` is the name of Bitcoin's chain, by default from the
 * records. Before a leader has reached Bitcoin, there is no past.
 */
export function custodyChange(records: Records, text: string, chain = bitcoinChainName(records)): RecordChange {
  if (chain) requireMatchesHistory(records, text, chain);
  else checkCustody(text);
  return [recordNames.custody, Buffer.from(text)];
}

function requireMatchesHistory(records: Records, text: string, chain: string): void {
  const { vaults } = parseCustody(text, chain);
  const [key, recorded] = [records.get(recordNames.key), custodyIn(records)];
  const keyAddress = key && taprootOf(bitcoinKey(key, "deposits"), chain).address;
  const hasBegun = records.get(recordNames.bridgeLocator) !== undefined;
  const first = recorded ? parseCustody(recorded, chain).vaults[0].address : keyAddress;
  if (hasBegun && vaults[0].address !== first)
    throw new MojaveError(
      "config",
      `CUSTODY must keep the vault with which the bridge began, and add new ones after it: "${recorded ?? `HEIGHT;${keyAddress}`};K:KEY,KEY,..."`,
    );
  // Records that were rebuilt from Bitcoin know the first vault only from the activation message.
  const announced = activationIn(records)?.script;
  if (announced !== undefined && toHex(vaults[0].script) !== announced)
    throw new MojaveError(
      "config",
      `CUSTODY is another rollup's: this one's bridge began with the script ${announced}. Set the text that you kept with the signers' keys, or none if there were no signers.`,
    );
  // Sequencers that signers have named may lack the first key. The coins had left it by then.
  const isSuccessor = announced !== undefined && successorsIn(keyHistoryIn(records)).length > 0;
  if (!isSuccessor && !vaults[0].quorum && vaults[0].address !== keyAddress)
    throw new MojaveError("config", `The address in CUSTODY must be that of the sequencers' key, ${keyAddress}.`);
  if (!rotatedScripts(records).every((script) => vaultWith(vaults, script)))
    throw new MojaveError(
      "config",
      "CUSTODY must keep every vault that has held the coins, and add new ones after them.",
    );
}
