/**
 * The preconditions for a bridge: the withdrawal contract, and on mainnet a multisig and no unbacked coins. A rollup
 * that fails them gets no address, so that nobody deposits.
 */
import { areEqual, EMPTY_CODE_HASH, type StateReader } from "@coracle/evm";
import { MojaveError } from "../../errors.ts";
import type { Term } from "../../leader/task.ts";
import { hasTestCoins } from "../../records/mints.ts";
import { recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { WITHDRAWALS_ADDRESS } from "./withdrawals.ts";

export const NO_CONTRACT =
  "This rollup's genesis lacks the contract for withdrawals, so deposited coins could never leave it. " +
  'Begin a rollup whose genesis file has "mojave": { "withdrawals": true } in its config, or leave BITCOIN_URL empty.';

const UNBACKED =
  "The bridge is off: this rollup has test coins or coins from its genesis, which could be withdrawn as the depositors' real bitcoin. " +
  "Begin a rollup without them, or set BRIDGE_ALLOW_UNBACKED=true if you answer for them.";

const SINGLE_KEY =
  "The bridge is off: without CUSTODY, one key would hold all deposits, and it is on every sequencer and in every backup. " +
  "Set CUSTODY and SIGNER_URLS, or BRIDGE_ALLOW_SINGLE_KEY=true if you accept that.";

export const hasContract = (state: StateReader): boolean =>
  !areEqual(state.account(WITHDRAWALS_ADDRESS)?.codeHash ?? EMPTY_CODE_HASH, EMPTY_CODE_HASH);

export interface BackingOptions {
  /** Whether the genesis gives coins to any account. */
  readonly hasGenesisCoins?: boolean | undefined;
  /** Whether the operator accepts coins that no deposit backs. */
  readonly allowsUnbacked?: boolean | undefined;
}

/** Rejects with `config` if the bridge must not run on the Bitcoin network named `bitcoinChain`. */
export async function requirePreconditions(
  { chain, records, record }: Term,
  bitcoinChain: string,
  backing: BackingOptions,
): Promise<void> {
  const hasAddress = records.get(recordNames.bridgeAddress) !== undefined;
  // Where the address is known already, deposits go on being credited: ignoring them would lose them too.
  if (!hasContract(chain.state) && !hasAddress) throw new MojaveError("config", NO_CONTRACT);
  const isUnbacked = backing.hasGenesisCoins || hasTestCoins(records);
  if (bitcoinChain !== "main" || !isUnbacked || backing.allowsUnbacked) return;
  if (hasAddress) await record([[recordNames.bridgeAddress, undefined]]);
  throw new MojaveError("config", UNBACKED);
}

/** Throws `config` on mainnet, unless the bridge has begun: people may then know its address, or wait for their coins. */
export function refuseNewSingleKeyBridge(records: Records, bitcoinChain: string): void {
  if (bitcoinChain !== "main" || records.get(recordNames.bridgeLocator)) return;
  // Records that were rebuilt from Bitcoin have no locator.
  const [deposit] = records.list(recordNames.deposit(""), { limit: 1 });
  if (!deposit && !records.get(recordNames.activation)) throw new MojaveError("config", SINGLE_KEY);
}
