/** Creates a BFT node from the blocks and the last-signed state on its disk. */

import { mkdir } from "node:fs/promises";
import { dirname, join, resolve as resolvePath } from "node:path";
import { lockFolder } from "@coracle/wal";
import { Core, extend } from "./core/core.ts";
import type { ChainState } from "./core/types.ts";
import { createValidators } from "./core/validators.ts";
import { ApplicationCalls } from "./driver/application.ts";
import { BlockStore } from "./driver/block-store.ts";
import { crypto } from "./driver/keys.ts";
import { type Bft, BftNode } from "./driver/node.ts";
import { otherPeers } from "./driver/peers.ts";
import { readSignState } from "./driver/sign-state.ts";
import { syncState } from "./driver/state-sync.ts";
import { type BftOptions, coreConfigOf, type Genesis, resolve } from "./options.ts";
import type { StoredBlock } from "./types.ts";

/**
 * Opens a node; `start` lets it take part. Before this resolves, it calls the application's `commit` for the last block
 * on the disk. Rejects with BftError `invalid` or `corrupt`, and with WalError `locked` if another process uses the
 * folder.
 */
export async function openBft(options: BftOptions): Promise<Bft> {
  const settings = resolve(options);
  const signStateFile = resolvePath(options.signStateFile ?? join(options.dir, "priv_validator_state.json"));
  await mkdir(dirname(signStateFile), { recursive: true, mode: 0o700 });
  // Lock the folder: two processes with the same sign state would sign twice.
  const unlock = options.holdsLock ? async () => {} : await lockFolder(dirname(signStateFile));
  let store: BlockStore | undefined;
  try {
    const key = options.validatorKey;
    const durable = key && (await readSignState(signStateFile, options.genesis.chainId));
    const genesis = chainAt(options.genesis);
    store = await BlockStore.open(options.dir, genesis.height + 1, settings.limits.retainedBlocks);
    store.onDamage = options.onDamage;
    const config = { ...coreConfigOf(settings, crypto), knownPeers: otherPeers(settings).map(({ id }) => id) };
    await syncState(settings, config, genesis, store);
    const applicationCalls = new ApplicationCalls(settings);
    const [last] = await store.read(store.lastHeight, 0);
    const chain = await replay(last, applicationCalls, genesis);
    const core = new Core(config, {
      chain,
      durable,
      lastSeenSigning: key ? await store.lastSignedBy(key.publicKey, settings.watchedHeights) : -1,
    });
    return new BftNode({ settings, core, store, applicationCalls, signStateFile, unlock });
  } catch (error) {
    await store?.close();
    await unlock();
    throw error;
  }
}

function chainAt({ validators, appHash = new Uint8Array(0), initialHeight = 1 }: Genesis): ChainState {
  const set = createValidators(validators);
  return {
    height: initialHeight - 1,
    hash: "",
    time: 0,
    appHash: Buffer.from(appHash).toString("hex"),
    validators: set,
    lastValidators: set,
    commit: undefined,
  };
}

/** Commits the last block again, because the application may not have received it, or not have finished it. */
async function replay(
  last: StoredBlock | undefined,
  applicationCalls: ApplicationCalls,
  genesis: ChainState,
): Promise<ChainState> {
  if (!last) return genesis;
  const { block, commit, before } = last;
  return extend(before, { block, commit, hash: commit.hash }, await applicationCalls.commit(block, before));
}
