/** Makes a store's folder from a base backup of either kind. */
import { rename } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { syncPath } from "@coracle/base/files";
import { dataFileIn } from "@coracle/base/lmdb";
import type { Position } from "@coracle/lease-log";
import { systemCode } from "../errors.ts";
import { CopyScrub } from "../store/page-copy/copy-scrub.ts";
import { incomingDirIn, interruptedCopyIn, receivePages, removeIncoming, resumed } from "../store/page-copy/receive.ts";
import { badSnapshot } from "../store/snapshot.ts";
import { openStore } from "../store/store.ts";
import { ContentDigest, PAGES_FILE } from "./content.ts";

export interface BaseStream {
  /** See `baseFileOf`. */
  readonly file: string;
  /** These two are from the manifest, and are checked. */
  readonly position: Position;
  readonly digest: string;
  /** The decrypted file, from this offset on. */
  read(fromByte: number): AsyncIterable<Uint8Array>;
}

export interface InstalledBase {
  readonly position: Position;
  readonly digest: string;
  readonly keys: number;
  readonly expired: number;
}

/**
 * Gives `dir`, which no store may have open, a scrubbed and synced data file. Rejects with `bad-snapshot`, `disk-full` or
 * the error of `read`. After an interruption, a page copy goes on with its next piece, unless a store has opened `dir`.
 */
export async function installBase(dir: string, base: BaseStream): Promise<InstalledBase> {
  const folder = incomingDirIn(dir);
  const { digest, keys, expired } = (await resume(dir, base)) ?? (await receiveAnew(dir, base));
  if (digest !== base.digest) {
    await removeIncoming(dir);
    throw badSnapshot(`it has the digest ${digest}, but ${base.digest} was recorded`);
  }
  await syncPath(dataFileIn(folder));
  await rename(dataFileIn(folder), dataFileIn(dir));
  await removeIncoming(dir);
  await syncPath(dir);
  return { position: base.position, digest, keys, expired };
}

/** Undefined if nothing useful was kept. A power failure may have spoilt the last pieces. */
async function resume(dir: string, base: BaseStream): Promise<ContentDigest | undefined> {
  const folder = incomingDirIn(dir);
  const header = await interruptedCopyIn(folder);
  const { epoch, index } = base.position;
  if (!header || base.file !== PAGES_FILE || !isDeepStrictEqual(header.position, { epoch, index })) return undefined;
  const chunks = resumed(folder, header, (fromByte) => base.read(fromByte));
  return receiveCopy(folder, base.position, chunks).catch((error: unknown) => {
    if (systemCode(error) === "bad-snapshot") return undefined;
    throw error;
  });
}

async function receiveAnew(dir: string, base: BaseStream): Promise<ContentDigest> {
  await removeIncoming(dir);
  return (base.file === PAGES_FILE ? receiveCopy : receiveRows)(incomingDirIn(dir), base.position, base.read(0));
}

async function receiveCopy(folder: string, at: Position, chunks: AsyncIterable<Uint8Array>): Promise<ContentDigest> {
  const content = new ContentDigest();
  await receivePages(folder, chunks, new CopyScrub(at, content.visitCopy));
  return content;
}

async function receiveRows(folder: string, at: Position, chunks: AsyncIterable<Uint8Array>): Promise<ContentDigest> {
  const content = new ContentDigest();
  const store = await openStore({ dir: folder, isScratch: true });
  await store.restore(at, content.check(chunks)).finally(() => store.close());
  return content;
}
