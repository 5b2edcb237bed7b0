/** Imports descriptors into a wallet: saves them in its file, then rescans the chain for their history. */

import { inSlices, mapSteps, TimeSlicer } from "../../time-slices.ts";
import { WalletError } from "../../wallet-error.ts";
import type { AddressBook } from "../address-book.ts";
import type { WalletConfig } from "../config.ts";
import { KEYPOOL_SIZE } from "../keys/branches.ts";
import type { Branch, KeyPool } from "../keys/key-pool.ts";
import type { Keychain } from "../keys/keychain.ts";
import type { TxStoreSync } from "../tx-store-sync.ts";
import { type DescriptorRequest, type ImportPlan, planImport, requestsByPath } from "./plan.ts";

export interface ImporterDependencies {
  readonly config: WalletConfig;
  readonly keyPool: KeyPool;
  readonly keychain: Keychain;
  readonly book: AddressBook;
  readonly txStoreSync: TxStoreSync;
  readonly save: () => Promise<void>;
}

/** What became of one request. Without an error, the descriptor was imported. */
export interface ImportOutcome {
  readonly error: unknown;
  readonly warnings: readonly string[];
}

/** Resolves once the descriptors are on disk and their history has been read. Rejects with `locked` or `scanning`. */
export async function importDescriptors(
  deps: ImporterDependencies,
  requests: readonly DescriptorRequest[],
): Promise<readonly ImportOutcome[]> {
  const { config, keyPool, keychain, txStoreSync, save } = deps;
  txStoreSync.requireIdle();
  if (keychain.hasSecret) keychain.requireOpen();
  // Most requests name the same time, and finding its height reads headers from the disk.
  const heights = new Map<number, number>();
  const heightSince = (seconds: number): number => {
    const height = heights.get(seconds) ?? config.chain.heightSince(seconds);
    heights.set(seconds, height);
    return height;
  };
  const importContext = {
    network: config.network,
    lookAhead: config.gapLimit ?? KEYPOOL_SIZE,
    hasSecret: keychain.hasSecret,
    known: (text: string) => keyPool.find(text),
    imported: (text: string) => (keychain.isOpen ? keychain.imported(text) : undefined),
    heightSince,
  };
  const before = keyPool.branches.map((branch) => ({ branch, isActive: branch.isActive, birthday: branch.birthday }));
  const outcomes: ImportOutcome[] = [];
  const slicer = new TimeSlicer();
  for (const request of requests)
    try {
      if (slicer.isOver) await slicer.next();
      const plans = await inSlices(
        mapSteps(requestsByPath(request), (pathRequest) => planImport(pathRequest, importContext)),
      );
      // All paths are imported, or none.
      if (plans.length > 1) keyPool.requireRoom(plans.map(({ branch }) => branch));
      for (const plan of plans) await add(deps, plan);
      outcomes.push({ error: undefined, warnings: [...new Set(plans.flatMap(({ warnings }) => warnings))] });
    } catch (error) {
      outcomes.push({ error, warnings: [] });
    }
  if (outcomes.every(({ error }) => error !== undefined)) return outcomes;
  let isSaved = false;
  try {
    await save();
    isSaved = true;
    await txStoreSync.rescan();
  } catch (error) {
    // Undo the addition: a wallet that needs blocks which this node lacks would fail to load at the next start.
    const lacksBlocks = error instanceof WalletError && (error.code === "pruned" || error.code === "scanning");
    if (!isSaved || lacksBlocks) await rollBack(deps, before);
    throw error;
  }
  await save();
  return outcomes;
}

type PreviousBranchState = Pick<Branch, "isActive" | "birthday"> & { readonly branch: Branch };

async function rollBack(
  { keyPool, keychain, save }: ImporterDependencies,
  before: readonly PreviousBranchState[],
): Promise<void> {
  const added = keyPool.branches.filter(({ text }) => !before.some(({ branch }) => branch.text === text));
  for (const branch of added) keyPool.remove(branch);
  for (const { branch, isActive, birthday } of before) {
    const current = keyPool.find(branch.text)!;
    // Keep the higher next index, so that an address handed out meanwhile is not reused.
    const restored =
      current === branch
        ? current
        : await keyPool.addInSlices({ ...branch, next: Math.max(branch.next, current.next) });
    Object.assign(restored, { isActive, birthday });
  }
  if (keychain.isOpen)
    keychain.adoptImported(keychain.withImported(Object.fromEntries(added.map(({ text }) => [text, undefined]))));
  // The caller gets the error that led here. If this fails too, the next change of the wallet writes the same.
  await save().catch(() => undefined);
}

async function add(
  { keyPool, keychain, book }: ImporterDependencies,
  { branch, privateText, label }: ImportPlan,
): Promise<void> {
  const known = keyPool.find(branch.text);
  if (known?.account) return advanceAccount(keyPool, known, branch);
  keyPool.requireRoom([branch]);
  // The label comes first, since it may be refused.
  if (label !== undefined)
    for (const script of branch.descriptor.expand(0)?.scripts ?? []) book.labelScript(script, label);
  // The keys come before the descriptor: another change may write the wallet's record at any time, and must not write a
  // descriptor without them.
  if (privateText !== undefined) keychain.adoptImported(keychain.withImported({ [branch.text]: privateText }));
  const added = await keyPool.addInSlices({
    ...branch,
    next: Math.max(branch.next, known?.next ?? 0),
    keptFrom: known?.keptFrom,
  });
  // A later time must not hide the history that the wallet already shows.
  if (known) keyPool.lowerBirthday(added, known.birthday);
  if (added.isActive) keyPool.activate(added);
}

/** Importing the descriptor of one of the wallet's own accounts only raises its next index and lowers its birthday. */
async function advanceAccount(
  keyPool: KeyPool,
  known: Branch,
  { next, birthday }: ImportPlan["branch"],
): Promise<void> {
  keyPool.requireRoom([{ ...known, next }]);
  if (next > known.next) await inSlices(keyPool.skipTo(known, next));
  keyPool.lowerBirthday(known, birthday);
}
