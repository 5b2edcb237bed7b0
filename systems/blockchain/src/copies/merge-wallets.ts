/**
 * Adds a backup's wallets to those of a node.
 *
 * 1. No key of either side is dropped. In doubt, both wallets stay.
 * 2. A wallet that is still there keeps its name and passphrase, and hands out no address again.
 * 3. A lost wallet gets its name back, because clients use it. An unrelated one that has taken it is renamed.
 * 4. Merging the same backup again changes nothing.
 */
import { isDeepStrictEqual } from "node:util";
import type { WalletRecord } from "../wallet/file/document.ts";
import { purposes } from "../wallet/keys/account.ts";

export interface MergedWallets {
  readonly wallets: readonly WalletRecord[];
  /** Phrases for the operator. */
  readonly notes: readonly string[];
}

/** Leaves room for a suffix within the longest name. */
const MAX_STEM_LENGTH = 80;

/** The saved wallets of the `reserved` names get other names. */
export function mergeWallets(
  present: readonly WalletRecord[],
  saved: readonly WalletRecord[],
  reserved: readonly string[] = [],
): MergedWallets {
  const wallets = new Map(present.map((wallet) => [wallet.name, wallet]));
  const notes: string[] = [];
  const setAside = (wallet: WalletRecord, suffix: string): string => {
    const name = freeName(`${wallet.name.slice(0, MAX_STEM_LENGTH)}-${suffix}`, [...wallets.values(), ...saved]);
    wallets.set(name, { ...wallet, name, loaded: false });
    return name;
  };
  for (const wallet of saved) {
    const { name } = wallet;
    const namesake = wallets.get(name);
    const copies = [...wallets.values()].filter((other) => hasAllKeys(other, wallet));
    const copy = copies.find((other) => other === namesake) ?? copies.find((other) => isSetAside(other, name));
    const isNameTaken = reserved.includes(name) || (namesake !== undefined && sharesKeys(namesake, wallet));
    if (copy && (copy === namesake || isNameTaken)) wallets.set(copy.name, combine(copy, wallet));
    else if (isNameTaken) notes.push(`the backup's wallet "${name}" is now "${setAside(wallet, "restored")}"`);
    else {
      if (copy) wallets.delete(copy.name);
      const kept = namesake ? `, and the one that had its name is now "${setAside(namesake, "replaced")}"` : "";
      wallets.set(name, copy ? { ...combine(copy, wallet), name, loaded: wallet.loaded } : wallet);
      notes.push(`the wallet "${name}" is back${kept}`);
    }
  }
  return { wallets: [...wallets.values()], notes };
}

/** A wallet that searches only beyond a restored chain's end would miss payments in the blocks that are mined anew. */
export function scanningFrom(height: number, wallet: WalletRecord): WalletRecord {
  const lowered = <T extends { readonly birthday: number }>(item: T): T => ({
    ...item,
    birthday: Math.min(item.birthday, height),
  });
  return { ...lowered(wallet), ...(wallet.descriptors && { descriptors: wallet.descriptors.map(lowered) }) };
}

function freeName(stem: string, taken: readonly WalletRecord[]): string {
  let number = 1;
  while (taken.some(({ name }) => name === `${stem}-${number}`)) number++;
  return `${stem}-${number}`;
}

const isSetAside = ({ name }: WalletRecord, original: string): boolean =>
  /^(.*)-(?:replaced|restored)-\d+$/.exec(name)?.[1] === original.slice(0, MAX_STEM_LENGTH);

const hasSameMnemonic = (a: WalletRecord, b: WalletRecord): boolean =>
  a.accounts !== undefined && a.accounts["84"] === b.accounts?.["84"];

const sharesKeys = (a: WalletRecord, b: WalletRecord): boolean =>
  hasSameMnemonic(a, b) ||
  (a.descriptors ?? []).some(({ descriptor }) => b.descriptors?.some((other) => other.descriptor === descriptor));

/** Equal descriptors may come with different private keys, so for imported keys only an equal secret is proof. */
function hasAllKeys(present: WalletRecord, saved: WalletRecord): boolean {
  if (!saved.descriptors?.length) return saved.accounts === undefined || hasSameMnemonic(present, saved);
  return (
    isDeepStrictEqual(present.secret, saved.secret) &&
    saved.descriptors.every(({ descriptor, start, next }) =>
      present.descriptors?.some((own) => own.descriptor === descriptor && own.start <= start && own.next >= next),
    )
  );
}

/** The present wallet may know less than the backup, if it was made anew from its recovery phrase. */
function combine(present: WalletRecord, saved: WalletRecord): WalletRecord {
  const next = { ...saved.next, ...present.next };
  for (const purpose of purposes) {
    const ours = present.next[purpose];
    const theirs = saved.next[purpose];
    if (ours && theirs) next[purpose] = [Math.max(ours[0], theirs[0]), Math.max(ours[1], theirs[1])];
  }
  return {
    ...present,
    ...(saved.accounts && { accounts: { ...saved.accounts, ...present.accounts } }),
    next,
    birthday: Math.min(present.birthday, saved.birthday),
    labels: { ...saved.labels, ...present.labels },
    notes: [...new Map([...saved.notes, ...present.notes].map((note) => [note.txid, note])).values()],
  };
}
