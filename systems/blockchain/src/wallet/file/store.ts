/** Stores all wallets' records in one file. It is read once, and replaced whole for each change, one at a time. */
import { existsSync } from "node:fs";
import { readFile, realpath, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import { type Damage, DamageError, damageIn } from "@coracle/base/integrity";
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
      const document = await readFor(network, path);
      await markInUse(path, document);
      return new WalletFile(path, document, release);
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
    await readWallets(path);
  }

  /** The copy in memory may be the last intact one, so it replaces a damaged file at once. Returns the damage. */
  scrub(): Promise<Damage | undefined> {
    return this.#enqueue(async () => {
      try {
        await readOwnWallets(this.#path);
        return undefined;
      } catch (error) {
        if (!damageIn(error)) throw error;
        await replaceFile(this.#path, encodeWallets(this.#document));
        return damageIn(error);
      }
    });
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
      await markInUse(this.#path, document);
    });
  }
}

/** Resolves symbolic links in the folders, but not in the file's name: writing would replace that link. */
async function realPathOf(path: string): Promise<string> {
  const folder = await realpath(dirname(path)).catch(() => dirname(path));
  return join(folder, basename(path));
}

async function readFor(network: string, path: string): Promise<WalletDocument> {
  const document = (await readOwnWallets(path)) ?? { network, wallets: [] };
  if (document.network === network) return document;
  throw new WalletError(
    "bad-file",
    `${path} holds wallets of the network ${document.network}, and this node is on ${network}. Give it another WALLET_FILE.`,
  );
}

/**
 * @format blockchain: `wallets.dat.lock/has-wallets`
 * An empty file that distinguishes a lost wallet file from one that never existed.
 * @since 0.2.0: the file, which older releases ignore.
 */
const markerOf = (path: string): string => join(`${path}.lock`, "has-wallets");

async function markInUse(path: string, { wallets }: WalletDocument): Promise<void> {
  if (wallets.length === 0 || existsSync(markerOf(path))) return;
  // The wallets are saved, so a full disk must not make this look like a failure. The next change tries again.
  await writeFile(markerOf(path), "", { mode: 0o600 }).catch(() => undefined);
}

/** As `readWallets`, but also rejects if the node has had wallets and their file is gone. */
export async function readOwnWallets(path: string): Promise<WalletDocument | undefined> {
  const document = await readWallets(path);
  if (document || !existsSync(markerOf(path))) return document;
  throw new WalletError(
    "bad-file",
    `The wallet file is missing. Put back a backup of ${path}. To start without its wallets, delete ${markerOf(path)}.`,
    { cause: new DamageError({ file: path, problem: "it is missing" }) },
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
  return decodeWallets(await readFile(path, "utf8"), path);
}
