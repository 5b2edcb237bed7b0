/** Puts a backup's wallets on the volume of a stopped node. */
import { rm } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { codeOf } from "@coracle/base";
import { renameDurably } from "@coracle/base/files";
import { damageIn } from "@coracle/base/integrity";
import { BlockchainError } from "../errors.ts";
import type { NodeSettings } from "../node/settings.ts";
import { noteRestore, notesDirOf } from "../node/witness.ts";
import { associatedDataOf, type WalletDocument, type WalletRecord } from "../wallet/file/document.ts";
import { replaceFile } from "../wallet/file/durable.ts";
import { decodeWallets, encodeWallets } from "../wallet/file/format.ts";
import { lockFile } from "../wallet/file/lock.ts";
import { unseal } from "../wallet/file/seal.ts";
import { readWallets } from "../wallet/file/store.ts";
import { MINING_ADDRESS_FILE } from "../wallet/mining-address.ts";
import { DEFAULT_WALLET } from "../wallet/wallets.ts";
import { idempotencyPath, importAnswers } from "../web/idempotency.ts";
import { mergeWallets, scanningFrom } from "./merge-wallets.ts";

export interface WalletImport {
  /** The text of a wallet file. */
  readonly wallets: string;
  /** The text of the file with the answers to requests that had an Idempotency-Key. */
  readonly answers?: string | undefined;
  /** The height to which the chain goes back, if it does. */
  readonly height?: number | undefined;
}

type Settings = Pick<NodeSettings, "walletFile" | "walletPassphrase" | "network">;

/** Resolves with phrases for the operator. Rejects with `bad-file` while a node has the wallet file open. */
export async function importWallets(settings: Settings, request: WalletImport): Promise<readonly string[]> {
  const { network, walletFile } = settings;
  const path = resolve(walletFile);
  const saved = walletsOf(network, decodeWallets(request.wallets));
  const release = await lockFile(path);
  try {
    const notes: string[] = [];
    const document = await readWallets(path).catch(async (error: unknown) => {
      if (!damageIn(error)) throw error;
      if (saved.length === 0) return undefined;
      const aside = `${path}.damaged-${Date.now()}`;
      await renameDurably(path, aside);
      notes.push(`the wallet file was damaged, and is kept as ${aside}`);
      return undefined;
    });
    const present = document ? walletsOf(network, document) : [];
    const merged = mergeWallets(present, saved, (await canUnlock(settings, defaultOf(saved))) ? [] : [DEFAULT_WALLET]);
    const wallets = merged.wallets.map((wallet) => scanningFrom(request.height ?? Number.POSITIVE_INFINITY, wallet));
    if (wallets.length === 0) return await noteRestore(notesDirOf(path)).then(() => notes);
    // Otherwise rewards would go on to a wallet that was set aside, or whose key is lost.
    if (defaultOf(present)?.fingerprint !== defaultOf(wallets)?.fingerprint)
      await rm(join(dirname(path), MINING_ADDRESS_FILE), { force: true });
    if (request.answers !== undefined) await importAnswers(idempotencyPath(path), request.answers);
    await replaceFile(path, encodeWallets({ network, wallets }));
    await noteRestore(notesDirOf(path));
    return [...notes, ...merged.notes];
  } finally {
    await release();
  }
}

const defaultOf = (wallets: readonly WalletRecord[]) => wallets.find(({ name }) => name === DEFAULT_WALLET);

function walletsOf(network: string, document: WalletDocument): readonly WalletRecord[] {
  if (document.network === network) return document.wallets;
  throw new BlockchainError("refused", `Wallets of ${document.network} can't be used on ${network}. None was changed.`);
}

/** A node does not start if its WALLET_PASSPHRASE does not open its default wallet. */
async function canUnlock({ network, walletPassphrase }: Settings, wallet: WalletRecord | undefined): Promise<boolean> {
  if (!walletPassphrase || !wallet?.secret || wallet.secret.kind === "plain") return true;
  try {
    (await unseal(wallet.secret, walletPassphrase, associatedDataOf(network, wallet))).fill(0);
    return true;
  } catch (error) {
    if (codeOf(error) === "bad-passphrase") return false;
    throw error;
  }
}
