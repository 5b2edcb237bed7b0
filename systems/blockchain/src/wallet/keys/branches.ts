/** Converts a wallet's branches (descriptors with their next index) between their forms in the file and in memory. */
import { type Descriptor, parseDescriptor } from "../../descriptors/descriptor.ts";
import type { WalletNetwork } from "../config.ts";
import type { NextIndexes, StoredDescriptor, WalletRecord } from "../file/document.ts";
import type { Purpose } from "../types.ts";
import { accountDescriptor, branchNumbers, purposes } from "./account.ts";
import { hardenedDescriptor, isHardened } from "./hardened.ts";
import type { Branch, BranchOptions } from "./key-pool.ts";

/** How many addresses of an imported descriptor are usually watched after the last used one, as in Bitcoin Core. */
export const KEYPOOL_SIZE = 1_000;

/** A descriptor's normalized public form, which identifies it. Undefined if deriving its scripts needs private keys. */
export function publicForm(
  descriptor: Descriptor,
  network: WalletNetwork,
): { readonly descriptor: Descriptor; readonly text: string } | undefined {
  const text = descriptor.text("normalized");
  const found = text === undefined ? undefined : parseDescriptor(text, network);
  return text !== undefined && found?.expand(0) ? { descriptor: found, text } : undefined;
}

export function accountBranches(
  {
    accounts = {},
    fingerprint = "",
    next,
    birthday,
  }: Pick<WalletRecord, "accounts" | "fingerprint" | "next" | "birthday">,
  network: WalletNetwork,
  lookAhead: number,
): BranchOptions[] {
  return purposes.flatMap((purpose) => {
    const key = accounts[purpose];
    if (key === undefined) return [];
    return branchNumbers.map((branch) => {
      const account = { purpose, branch };
      const descriptor = parseDescriptor(accountDescriptor(account, network.coinType, fingerprint, key), network);
      const text = descriptor.text("normalized")!;
      const isChange = branch === 1;
      return {
        descriptor,
        text,
        account,
        isActive: true,
        isChange,
        birthday,
        next: next[purpose]?.[branch] ?? 0,
        lookAhead,
      };
    });
  });
}

/** `withPrivateKeys` returns a descriptor's private form while the wallet is unlocked. */
export function importedBranch(
  { descriptor: text, active, internal, derived, ...stored }: StoredDescriptor,
  network: WalletNetwork,
  withPrivateKeys: (text: string) => string | undefined,
  lookAhead = KEYPOOL_SIZE,
): BranchOptions {
  const parsed = parseDescriptor(text, network, { requireChecksum: true });
  const known = new Map(derived?.map((one, at) => [stored.start + at, one]));
  const descriptor = derived ? hardenedDescriptor(parsed, known, network, () => withPrivateKeys(text)) : parsed;
  return { ...stored, descriptor, text, isActive: active, isChange: internal, lookAhead };
}

export const storedBranches = (branches: readonly Branch[]): StoredDescriptor[] =>
  branches
    .filter(({ account }) => !account)
    .map(({ descriptor, text, start, end, next, isActive, isChange, timestamp = 0, birthday }) => ({
      descriptor: text,
      start,
      end,
      next,
      active: isActive,
      internal: isChange,
      timestamp,
      birthday,
      ...(isHardened(descriptor) && { derived: [...descriptor.derived.values()].slice(0, end - start) }),
    }));

/** How many addresses of each account were handed out. */
export function nextIndexes(branches: readonly Branch[]): NextIndexes {
  const next: Partial<Record<Purpose, [number, number]>> = {};
  for (const { account, next: index } of branches) {
    if (!account) continue;
    const pair = next[account.purpose] ?? [0, 0];
    pair[account.branch] = index;
    next[account.purpose] = pair;
  }
  return next;
}
