/** The information that a wallet reports about its keys and descriptors. */
import type { WalletDescriptor, WalletInfo } from "../types.ts";
import { accountDescriptor } from "./account.ts";
import type { Branch, KeyPool } from "./key-pool.ts";
import type { Keychain } from "./keychain.ts";

type KeyInfo = Pick<
  WalletInfo,
  | "encrypted"
  | "unlockedUntil"
  | "fingerprint"
  | "hasPrivateKeys"
  | "isBlank"
  | "unusedAddresses"
  | "unusedChangeAddresses"
>;

export function keyInfo(keychain: Keychain, keyPool: KeyPool): KeyInfo {
  const active = keyPool.branches.filter(({ isActive }) => isActive);
  const unused = (isChange: boolean): number =>
    active.reduce((sum, branch) => sum + (branch.isChange === isChange ? branch.end - branch.next : 0), 0);
  return {
    encrypted: keychain.encrypted,
    unlockedUntil: keychain.unlockedUntil,
    fingerprint: keychain.record.fingerprint,
    hasPrivateKeys: keychain.hasSecret,
    isBlank: keyPool.branches.length === 0,
    unusedAddresses: unused(false),
    unusedChangeAddresses: unused(true),
  };
}

export const listDescriptors = (keyPool: KeyPool, keychain: Keychain, coinType: number): WalletDescriptor[] =>
  keyPool.branches.map((branch) => {
    const { text, isChange, next, start, end, timestamp, birthday, account, descriptor } = branch;
    const type = descriptor.outputType;
    return {
      text,
      privateText: () => privateText(branch, keychain, coinType),
      isChange,
      isActive: branch.isActive && type !== undefined && keyPool.active(type, isChange) === branch,
      isImported: account === undefined,
      next,
      range: descriptor.isRange ? [start, end - 1] : undefined,
      timestamp,
      birthday,
    };
  });

/** Throws `locked`. */
function privateText({ account, text }: Branch, keychain: Keychain, coinType: number): string | undefined {
  if (!account) return keychain.imported(text);
  const key = keychain.extendedPrivateKey(account.purpose);
  return accountDescriptor(account, coinType, keychain.record.fingerprint ?? "", key);
}
