/** Stores all wallets' records in one file. It is read once, and replaced whole for each change, one at a time. */
import { readFile, realpath, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import { WalletError } from "../../wallet-error.ts";
import type { WalletDocument, WalletRecord } from "./document.ts";
import { removePartial, replaceFile } from "./durable.ts";
import { decodeWallets, encodeWallets, MAX_FILE_BYTES } from "./format.ts";
import { lockFile } from "./lock.ts";

export class WalletFile {
  readonly #path: string;
  readonly #release: () => Promise<void>;
  #document: WalletDocument;
  readonly #enqueue = createSerialQueue();

  private constructor(path: string, document: WalletDocument, release: () => Promise<void>) {
    this.#path = path;
    this.#document = document;
    this.#release = release;
  }

  /** Opens a file, or starts an empty one, which is written only with the first wallet. Rejects with `bad-file`. */
  static async open(path: string, network: string): Promise<WalletFile> {
    const release = await lockFile(path);
    try {
      await removePartial(path);
      return new WalletFile(path, await readFor(network, path), release);
    } catch (error) {
      await release();
      throw error;
    }
  }

  get records(): readonly WalletRecord[] {
    return this.#document.wallets;
  }

  /** Resolves once the record is on disk. If writing fails, the file and `records` stay unchanged. */
  put(record: WalletRecord): Promise<void> {
    return this.#change((records) => [...records.filter(({ name }) => name !== record.name), record]);
  }

  remove(name: string): Promise<void> {
    return this.#change((records) => records.filter((record) => record.name !== name));
  }

  /** Writes one record to a file of its own. Rejects with `bad-file` if that is this file, which has other wallets too. */
  async backup(record: WalletRecord, path: string): Promise<void> {
    if ((await realPathOf(path)) === (await realPathOf(this.#path)))
      throw new WalletError("bad-file", `Error: Wallet backup failed! ${path} is the wallet file itself.`);
    await replaceFile(path, encodeWallets({ network: this.#document.network, wallets: [record] }));
  }

  /** Waits for current writes, then releases the lock on the file. */
  async close(): Promise<void> {
    await this.#enqueue(async () => undefined);
    await this.#release();
  }

  #change(change: (records: readonly WalletRecord[]) => readonly WalletRecord[]): Promise<void> {
    return this.#enqueue(async () => {
      const document = { ...this.#document, wallets: change(this.#document.wallets) };
      await replaceFile(this.#path, encodeWallets(document));
      this.#document = document;
    });
  }
}

/** Resolves symbolic links in the folders, but not in the file's name: writing would replace that link. */
async function realPathOf(path: string): Promise<string> {
  const folder = await realpath(dirname(path)).catch(() => dirname(path));
  return join(folder, basename(path));
}

async function readFor(network: string, path: string): Promise<WalletDocument> {
  const document = (await readWallets(path)) ?? { network, wallets: [] };
  if (document.network === network) return document;
  throw new WalletError(
    "bad-file",
    `${path} holds wallets of the network ${document.network}, and this node is on ${network}. Give it another WALLET_FILE.`,
  );
}

/** Reads a wallet file. Undefined if there is none. Rejects with `bad-file`. */
export async function readWallets(path: string): Promise<WalletDocument | undefined> {
  const info = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return undefined;
    throw error;
  });
  if (!info) return undefined;
  if (info.size > MAX_FILE_BYTES) throw new WalletError("bad-file", `${path} is too large to be a wallet file`);
  return decodeWallets(await readFile(path, "utf8"));
}
