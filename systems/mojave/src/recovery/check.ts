/** Makes the checks of a restore on a backup's file, and stores nothing. */
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { ChainGap, PartialChain } from "@coracle/backup/archive";
import { type Bytes, toHex, type verifyCopy, verifyPartialCopy } from "@coracle/evm";
import { ROLLUP_FILE } from "../backup/context.ts";
import { BITCOIN_RECORDS, excerptOf } from "../backup/excerpt.ts";
import { readHead } from "../backup/header.ts";
import { MojaveError, messageOf } from "../errors.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { requireVersion } from "../sequencer/command.ts";
import { readSnapshot } from "../sequencer/snapshot.ts";
import { savedCustody } from "./custody.ts";

export interface CheckedBackup {
  /** Of the newest block. */
  readonly height: number;
  readonly hash: string;
  /** Only the private keys, the location, `BITCOIN_RECORDS`, and the newest batches and payouts. */
  readonly records: Records;
  /** An estimate of the disk that it takes once it is restored. */
  readonly diskBytes: number;
  readonly gap?: ChainGap;
}

type OnBlock = Parameters<typeof verifyCopy>[2];

const KEPT_NAMES: readonly string[] = [...BITCOIN_RECORDS, recordNames.key, recordNames.nextKey, recordNames.location];
const KEPT_PREFIXES = ["later-key/", "batch/", "payout/"];
const KEPT_PER_PREFIX = 100;

/** Rejects with what is wrong. Whether the backup has the cluster's genesis is for its sequencers to say. */
export async function checkBackup(file: string, onBlock?: OnBlock, part?: PartialChain): Promise<CheckedBackup> {
  const input = part?.open() ?? createReadStream(file);
  try {
    const snapshot = await readSnapshot((await readHead(input)).rest);
    const kept = new Map<string, Bytes>();
    let recordBytes = 0;
    // Reading the records verifies their checksums.
    for await (const entries of snapshot.records()) {
      requireVersion(entries);
      for (const [name, value] of entries)
        if (KEPT_NAMES.includes(name) || KEPT_PREFIXES.some((prefix) => name.startsWith(prefix)))
          kept.set(name, Uint8Array.from(value));
      dropOldest(kept);
      for (const [name, value] of entries) recordBytes += name.length + value.length;
    }
    const { number, hash, gap, ...chain } = await verifyPartialCopy(snapshot.chain(), { after: part?.after, onBlock });
    // LMDB's pages may be only half full.
    const diskBytes = (chain.diskBytes ?? 0) + 2 * recordBytes;
    return { height: Number(number), hash: toHex(hash), records: excerptOf(kept), diskBytes, ...(gap && { gap }) };
  } finally {
    input.destroy();
  }
}

function dropOldest(kept: Map<string, Bytes>): void {
  for (const prefix of KEPT_PREFIXES) {
    const names = [...kept.keys()].filter((name) => name.startsWith(prefix));
    for (const name of names.slice(0, -KEPT_PER_PREFIX)) kept.delete(name);
  }
}

export interface OpenedBackup extends CheckedBackup {
  readonly file: string;
  readonly custody: string | undefined;
}

/** Checks a backup's folder, or a single file such as `mojave-sequencer backup` writes. Rejects with `invalid`. */
export async function openBackup(
  path: string,
  log: (line: string) => void,
  onBlock?: OnBlock,
  part?: PartialChain,
): Promise<OpenedBackup> {
  const isFolder = (await stat(path).catch(() => undefined))?.isDirectory();
  const file = isFolder ? join(path, ROLLUP_FILE) : path;
  const custody = isFolder ? await savedCustody(path) : undefined;
  log("checking the backup");
  try {
    return { ...(await checkBackup(file, onBlock, part)), file, custody };
  } catch (cause) {
    const reason = messageOf(cause).replace(/\.?$/, ".");
    throw new MojaveError("invalid", `${file} can't be restored: ${reason} Nothing was changed.`, { cause });
  }
}
