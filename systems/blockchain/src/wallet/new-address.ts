/**
 * Finds the descriptor from which a wallet takes new addresses, and adds an account when its first address is asked
 * for.
 */

import { WalletError } from "../wallet-error.ts";
import type { WalletConfig } from "./config.ts";
import type { Follower } from "./follow.ts";
import { purposeOf } from "./keys/account.ts";
import { accountBranches } from "./keys/branches.ts";
import type { Keychain } from "./keys/keychain.ts";
import { type Branch, GAP_LIMIT, type KeyRing } from "./keys/ring.ts";
import type { WalletChain } from "./ports.ts";
import type { AddressType } from "./types.ts";

export interface AddressSources {
  readonly config: WalletConfig;
  readonly ring: KeyRing;
  readonly keychain: Keychain;
  readonly follower: Follower;
}

/** Rejects with `no-addresses`, or with `locked` if the wallet needs its words to add an account. */
export async function branchFor(sources: AddressSources, type: AddressType, isChange: boolean): Promise<Branch> {
  const { ring, keychain } = sources;
  const active = ring.active(type, isChange);
  if (active) return active;
  if (keychain.record.accounts) await addAccount(sources, type);
  const added = ring.active(type, isChange);
  if (added) return added;
  if (!ring.branches.some((branch) => branch.isActive))
    throw new WalletError("no-private-keys", "Error: This wallet has no available keys");
  throw new WalletError("no-addresses", `Error: No ${type} addresses available.`);
}

async function addAccount({ config, ring, keychain, follower }: AddressSources, type: AddressType): Promise<void> {
  const [all, purpose] = [keychain.accounts(), purposeOf(type)];
  const { accounts, fingerprint } = keychain.record;
  const key = all?.[purpose];
  if (key === undefined) return;
  const added = { accounts: { [purpose]: key }, fingerprint, next: {}, birthday: 0 };
  const branches = accountBranches(added, config.network, config.gapLimit ?? GAP_LIMIT).map((one) => ring.add(one));
  keychain.adoptAccounts({ ...accounts, [purpose]: key });
  // A copy of the wallet may have used the account before.
  if (!isUsed(config.chain, branches)) return;
  try {
    await follower.rescan();
  } catch (error) {
    // A wallet whose history this node lacks could not be loaded again.
    for (const branch of branches) ring.remove(branch);
    keychain.adoptAccounts(accounts!);
    throw error;
  }
}

/** Whether any block paid to one of the scripts. */
export const isUsed = (chain: WalletChain, branches: readonly Pick<Branch, "scripts">[]): boolean =>
  branches.some(({ scripts }) => scripts.some(({ script }) => chain.isUsed(script)));
