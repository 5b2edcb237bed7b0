/**
 * Finds the descriptor from which a wallet takes new addresses, and adds an account when its first address is asked
 * for.
 */

import { WalletError } from "../wallet-error.ts";
import type { WalletConfig } from "./config.ts";
import type { WalletRecord } from "./file/document.ts";
import { addressTypeOf, purposeOf, purposes } from "./keys/account.ts";
import { accountBranches } from "./keys/branches.ts";
import { type Branch, type BranchOptions, GAP_LIMIT, KeyPool } from "./keys/key-pool.ts";
import type { Keychain } from "./keys/keychain.ts";
import type { WalletChain } from "./ports.ts";
import type { TxStoreSync } from "./tx-store-sync.ts";
import type { AddressType } from "./types.ts";

export interface AddressSources {
  readonly config: WalletConfig;
  readonly keyPool: KeyPool;
  readonly keychain: Keychain;
  readonly txStoreSync: TxStoreSync;
}

/** Rejects with `no-addresses`, or with `locked` if the wallet needs its mnemonic to add an account. */
export async function branchFor(sources: AddressSources, type: AddressType, isChange: boolean): Promise<Branch> {
  const { keyPool, keychain } = sources;
  const active = keyPool.active(type, isChange);
  if (active) return active;
  if (keychain.record.accounts) await addAccount(sources, type);
  const added = keyPool.active(type, isChange);
  if (added) return added;
  if (!keyPool.branches.some((branch) => branch.isActive))
    throw new WalletError("no-private-keys", "Error: This wallet has no available keys");
  throw new WalletError("no-addresses", `Error: No ${type} addresses available.`);
}

interface MissedAccount {
  readonly type: AddressType;
  readonly branches: readonly Branch[];
}

/** The mnemonic's accounts that received payments but are not in the wallet. Empty while the wallet is locked. */
export function missedAccounts({ config, keychain }: AddressSources): MissedAccount[] {
  const { accounts, fingerprint } = keychain.record;
  const all = accounts && keychain.isOpen && keychain.accounts();
  if (!all) return [];
  return purposes.flatMap((purpose) => {
    if (accounts[purpose] !== undefined) return [];
    const branches = branchesOf(config, { accounts: { [purpose]: all[purpose] }, fingerprint });
    return isUsed(config.chain, branches) ? [{ type: addressTypeOf(purpose), branches }] : [];
  });
}

/** An account with pruned history can't be added. That is an error only if it may have been used from `height` on. */
export async function addMissedAccount(sources: AddressSources, account: MissedAccount, height: number): Promise<void> {
  try {
    await addAccount(sources, account.type);
  } catch (error) {
    const isPruned = error instanceof WalletError && error.code === "pruned";
    if (!isPruned || (await isUsedSince(sources.config.chain, account.branches, height))) throw error;
  }
}

/** Rejects with `pruned` if the node can't tell. */
async function isUsedSince(chain: WalletChain, branches: readonly Branch[], height: number): Promise<boolean> {
  for (const { script } of branches.flatMap(({ scripts }) => scripts)) {
    await chain.requireHistory(script, height);
    for await (const _ of chain.historyOf(script, height)) return true;
  }
  return false;
}

type AccountKeys = Pick<WalletRecord, "accounts" | "fingerprint">;

const branchesOf = ({ network, gapLimit = GAP_LIMIT }: WalletConfig, keys: AccountKeys): readonly Branch[] =>
  new KeyPool(accountBranches({ ...keys, next: {}, birthday: 0 }, network, gapLimit)).branches;

export const isAccountUsed = (config: WalletConfig, keys: AccountKeys): boolean =>
  isUsed(config.chain, branchesOf(config, keys));

async function addAccount(
  { config, keyPool, keychain, txStoreSync }: AddressSources,
  type: AddressType,
): Promise<void> {
  const [all, purpose] = [keychain.accounts(), purposeOf(type)];
  const { accounts, fingerprint } = keychain.record;
  const key = all?.[purpose];
  if (key === undefined) return;
  const birthday = keyPool.branches.find(({ account }) => account)?.birthday ?? 0;
  const added = { accounts: { [purpose]: key }, fingerprint, next: {}, birthday };
  const additions = accountBranches(added, config.network, config.gapLimit ?? GAP_LIMIT).map((one) =>
    addBranch(keyPool, type, one),
  );
  const branches = additions.map(({ branch }) => branch);
  keychain.adoptAccounts({ ...accounts, [purpose]: key });
  // A copy of the wallet may have used the account before.
  if (!isUsed(config.chain, branches)) return;
  try {
    await txStoreSync.rescan();
  } catch (error) {
    // Undo the addition: a wallet that needs blocks which this node lacks would fail to load at the next start.
    for (const { undo } of additions) undo();
    keychain.adoptAccounts(accounts!);
    throw error;
  }
}

/** If the same descriptor was imported before, reuses that branch, to keep its range and next index. */
function addBranch(keyPool: KeyPool, type: AddressType, options: BranchOptions): { branch: Branch; undo: () => void } {
  const known = keyPool.find(options.text);
  if (!known) {
    const branch = keyPool.add(options);
    return { branch, undo: () => keyPool.remove(branch) };
  }
  const { isActive, isChange, birthday } = known;
  if (!keyPool.active(type, options.isChange)) Object.assign(known, { isActive: true, isChange: options.isChange });
  keyPool.lowerBirthday(known, options.birthday);
  return { branch: known, undo: () => Object.assign(known, { isActive, isChange, birthday }) };
}

/** Whether any block paid to one of the scripts. */
const isUsed = (chain: WalletChain, branches: readonly Pick<Branch, "scripts">[]): boolean =>
  branches.some(({ scripts }) => scripts.some(({ script }) => chain.isUsed(script)));
