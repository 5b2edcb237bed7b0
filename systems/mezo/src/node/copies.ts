/** Writes a node's chain to a stream, and restores it. Keys and the validator's last-signed state are not included. */

import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, readdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Writable } from "node:stream";
import { type PartFlags, parseAfter, serveBlocks } from "@coracle/backup/member";
import { renameDurably } from "@coracle/base/files";
import { Quarantine } from "@coracle/base/integrity";
import { whileReading } from "@coracle/base/readers";
import { blocksOfCopy, type Chain, checkChainFiles, openChain, openCopy, openStateStore, toHex } from "@coracle/evm";
import { lockFolder } from "@coracle/wal";
import { MezoError } from "../errors.ts";
import type { LastBlock } from "../genesis/consensus-start.ts";
import { readGenesis } from "../genesis/node.ts";
import type { Home } from "../home.ts";
import { deletesArchive, ignoresDamage } from "../toml/environment.ts";
import { readSettings } from "../toml/read.ts";
import { chainOptions } from "./evm-genesis.ts";
import { forgetLocation } from "./location.ts";
import { configuredHome, lossFileOf } from "./paths.ts";
import { validatorPoolAt } from "./validators.ts";

export type NewestBlock = Pick<LastBlock, "height" | "hash">;

export interface RestoredCopy extends LastBlock {
  /** Whether the program heeds `paused_revision` in the genesis. Earlier releases do not print this. */
  readonly canPause?: boolean;
  /** The folder of the replaced chain, if it was an archive. */
  readonly archive?: string | undefined;
}

/** How many states a node keeps by default. */
const RECENT_STATES = 128n;

/** Writes a copy of the chain. Also works while the node runs. Rejects with a DamageError if a restore would refuse it. */
export async function writeCopy(home: Home, output: Writable, part: PartFlags = {}): Promise<NewestBlock> {
  const { data } = await configuredHome(home);
  if ((await Quarantine.open(data)).phase === "copying")
    throw new MezoError("missing", "This node is being repaired, and has only a part of the chain. Back up another.");
  if (existsSync(lossFileOf(data)))
    throw new MezoError("missing", "This node lacks blocks that the chain has had. See: coracle status mezo");
  const after = parseAfter(part.after);
  // Checking all pages would cost what the chain's height does. What a part reads is checked by its hashes.
  if (!ignoresDamage() && after === 0 && !part.blocks) await checkChainFiles(join(data, "evm"));
  const copy = openCopy(join(data, "evm"));
  try {
    const chunks = part.blocks
      ? serveBlocks(blocksOfCopy(copy), part.blocks)
      : copy.items({ after, releasesState: true });
    await whileReading({ owner: "The backup", files: copy.files }, chunks, async (items, signal) => {
      for await (const item of items) if (!output.write(item)) await once(output, "drain", { signal });
    });
  } finally {
    await copy.close();
  }
  return { height: Number(copy.newest.number), hash: toHex(copy.newest.hash) };
}

async function restoreChain(chain: Chain, chunks: AsyncIterable<Uint8Array>): Promise<LastBlock> {
  const hash = await chain.restore(chunks);
  return { height: Number(chain.head.number), hash: toHex(hash), validators: validatorPoolAt(chain.state).keys() };
}

/**
 * Replaces the chain with a copy. Changes nothing until the whole copy was checked. Later blocks, and the decisions of
 * validators, are fetched from peers. Rejects with WalError `locked` if the node is running.
 */
export async function restoreCopy(home: Home, chunks: AsyncIterable<Uint8Array>): Promise<RestoredCopy> {
  const { data, genesis, signState } = await configuredHome(home);
  // A running node locks the folder of its sign state.
  const lockDir = dirname(signState);
  for (const dir of [data, lockDir]) await mkdir(dir, { recursive: true, mode: 0o700 });
  const unlock = await lockFolder(lockDir);
  try {
    const draft = join(data, "evm.new");
    await rm(draft, { recursive: true, force: true });
    const chain = await openChain({ dir: draft, ...chainOptions(await readGenesis(genesis)) });
    const newest = await restoreChain(chain, chunks).finally(() => chain.close());
    // Delete the blocks of consensus first: a chain without them asks its peers for them.
    const old = (await readdir(data)).filter((name) => name.startsWith("consensus"));
    for (const name of [...old, "snapshots", "comet"]) await rm(join(data, name), { recursive: true, force: true });
    const dir = join(data, "evm");
    const archive = !deletesArchive() && (await isArchive(home, dir)) ? `${dir}.archive-${Date.now()}` : undefined;
    await (archive ? renameDurably(dir, archive) : rm(dir, { recursive: true, force: true }));
    await renameDurably(draft, dir);
    await (await Quarantine.open(data)).clear();
    await rm(lossFileOf(data), { force: true });
    await forgetLocation(data);
    return { ...newest, canPause: true, archive };
  } finally {
    await unlock();
  }
}

/** Whether the chain has old states, which no copy has. If it is too damaged to tell, the settings decide. */
async function isArchive(home: Home, dir: string): Promise<boolean> {
  if (!existsSync(dir)) return false;
  try {
    await checkChainFiles(dir);
    const states = openStateStore({ dir: join(dir, "state"), readOnly: true });
    try {
      return (states.head?.block.number ?? 0n) - (states.oldest?.block.number ?? 0n) > RECENT_STATES;
    } finally {
      await states.close();
    }
  } catch {
    return (await readSettings(home.dir)).settings.pruning === "nothing";
  }
}
