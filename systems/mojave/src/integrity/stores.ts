/** Opens, checks and scrubs the two stores that every sequencer, node and signer has: the chain and the records. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { type Damage, DamageError, type Pace, partOf, unpaced } from "@coracle/base/integrity";
import { checkBeforeOpen } from "@coracle/base/lmdb";
import { type Chain, type ChainOptions, openChain, WriteQueue, watchDamage } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import { recordsFileIn } from "../records/file.ts";
import { openRecords, type StoredRecords } from "../records/store.ts";

export const STORE_FOLDERS = ["chain", "records"] as const;
export const chainDirIn = (dir: string): string => join(dir, "chain");
export const recordsDirIn = (dir: string): string => join(dir, "records");

/** About how much of a scrub is the chain's. */
const CHAIN_SHARE = 0.9;

export interface DamageOptions {
  /** Called when any thread reads a damaged row. */
  readonly onDamage?: ((damage: Damage) => void) | undefined;
  /** Skips the checks at the start. Reads of damaged rows still throw. */
  readonly ignoreDamage?: boolean | undefined;
}

export interface StoresOptions
  extends DamageOptions,
    Pick<ChainOptions, "genesis" | "history" | "keepFrom" | "isTemporary"> {
  readonly dir: string;
  readonly logger: Logger;
}

export interface Stores {
  readonly chain: Chain;
  readonly records: StoredRecords;
  readonly queue: WriteQueue;
  close(): Promise<void>;
}

/** Rejects with an error that `damageIn` recognizes if a file is damaged or lost. Small files are checked completely. */
export async function openStores(options: StoresOptions): Promise<Stores> {
  const {
    dir,
    logger,
    onDamage = () => undefined,
    ignoreDamage = false,
    isTemporary = false,
    ...chainOptions
  } = options;
  const recordsDir = recordsDirIn(dir);
  const queue = new WriteQueue();
  const chain = await openChain({
    ...chainOptions,
    dir: chainDirIn(dir),
    queue,
    isTemporary,
    onDamage,
    ignoresDamage: ignoreDamage,
    onMigration: () => logger.info("checking an earlier version's data, and adding checksums"),
  });
  const unwatch = watchDamage(recordsDir, onDamage);
  let records: StoredRecords | undefined;
  const close = async () => {
    unwatch();
    await records?.close();
    await chain.close();
  };
  try {
    // Even with `ignoreDamage`: a sequencer without records would go on with a new key.
    requireRecords(recordsFileIn(recordsDir), chain);
    const check = ignoreDamage ? undefined : await checkBeforeOpen(recordsDir);
    records = openRecords(recordsDir, { isTemporary, queue });
    if (check?.isFullyChecked) await records.scrub(unpaced);
    return { chain, records, queue, close: () => close().then(() => check?.closed()) };
  } catch (error) {
    await close();
    throw error;
  }
}

/** The file is created before the first block. */
function requireRecords(file: string, chain: Chain): void {
  if (chain.head.number > 0n && !statSync(file, { throwIfNoEntry: false })?.size)
    throw new DamageError({ file, problem: "it is gone or empty, although the chain has blocks" });
}

export async function scrubStores({ chain, records }: Pick<Stores, "chain" | "records">, pace: Pace): Promise<void> {
  await records.scrub(partOf(pace, 0, 1 - CHAIN_SHARE));
  await chain.scrub(partOf(pace, 1 - CHAIN_SHARE, 1));
}
