/**
 * The requesting side of state sync: finds the first block for a node without blocks. It asks peers for `anchor` (the
 * validators of a trusted block), and for `proof` (a block with its commit) or `snapshot`. `snapshots.ts` answers these
 * requests, and has the checks for the answers.
 */

import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@coracle/wal";
import type { WireEndpoint } from "@coracle/wire";
import type { ValidationConfig } from "../core/check.ts";
import type { ChainState } from "../core/types.ts";
import type { ValidatorSet } from "../core/validators.ts";
import { BftError } from "../errors.ts";
import type { Settings } from "../options.ts";
import type { BlockStore } from "./block-store.ts";
import { dialPeers, otherPeers } from "./peers.ts";
import { readOffer, readTrustedHeader, type SnapshotOffer } from "./snapshots.ts";

const TIMEOUT_MS = 60_000;
const RETRY_MS = 200;
const TRANSFER_TIMEOUT_MS = 6 * 3_600_000;
const EMPTY = new Uint8Array(0);

/**
 * Puts the first block into an empty store, unless the node can begin at the chain's first block. The first block is
 * - the block whose state the application already has, for example from a backup; or
 * - the block after a snapshot, if state sync is configured.
 *
 * Rejects with BftError `failed` if the node can't begin without a peer's help and no peer could help.
 */
export async function syncState(
  settings: Settings,
  rules: ValidationConfig,
  genesis: ChainState,
  store: BlockStore,
): Promise<void> {
  // This file exists while a snapshot is restored. If a start finds it, the application's state may be incomplete.
  const markerPath = join(settings.dir, "restoring");
  if (store.lastHeight < store.firstHeight) {
    const offer = await firstBlock(
      settings,
      new StateSyncClient(settings, rules, genesis.validators, markerPath),
      genesis,
      markerPath,
    );
    if (offer) await store.begin({ block: offer.block, commit: offer.commit, before: offer.before });
  }
  await rm(markerPath, { force: true });
}

async function firstBlock(
  { application, stateSync }: Settings,
  client: StateSyncClient,
  genesis: ChainState,
  markerPath: string,
): Promise<SnapshotOffer | undefined> {
  const isPartial = existsSync(markerPath);
  const height = Number((await application.lastHeight?.()) ?? genesis.height);
  // The application may already have committed the first block. It then gets that block again and changes nothing.
  const isAtGenesis = !isPartial && (height === genesis.height || height === genesis.height + 1);
  const matchingBlock = !isPartial && height > genesis.height + 1 ? await client.blockAt(height) : undefined;
  const found = matchingBlock ?? (stateSync && application.snapshots && (await client.snapshot()));
  if (found || (isAtGenesis && !existsSync(markerPath))) return found;
  const why =
    isPartial || existsSync(markerPath)
      ? "a snapshot was begun and not finished, so the application's state may be half of one"
      : `the application has the state of height ${height}, the chain begins at ${genesis.height + 1}, and no peer has shown the blocks between them`;
  throw new BftError("failed", `${why}. Start again with state sync and a peer that has a snapshot.`);
}

/** Asks one peer after the other until one gives an answer that validators vouch for. */
class StateSyncClient {
  readonly #settings: Settings;
  readonly #rules: ValidationConfig;
  readonly #genesis: ValidatorSet;
  readonly #markerPath: string;
  /** The peer that was asked for a snapshot, and the validators whose signatures count for it. */
  #snapshotRequest: { readonly peer: string; readonly trusted: ValidatorSet } | undefined;
  #restored: SnapshotOffer | undefined;

  constructor(settings: Settings, rules: ValidationConfig, genesis: ValidatorSet, markerPath: string) {
    this.#settings = settings;
    this.#rules = rules;
    this.#genesis = genesis;
    this.#markerPath = markerPath;
  }

  /** Returns the block at this height and its signers. */
  blockAt(height: number): Promise<SnapshotOffer | undefined> {
    return this.#askEachPeer(async (endpoint, peer) => {
      const trusted = await this.#trustedValidators(endpoint, peer);
      const offer = readOffer(this.#rules, trusted, await endpoint.request(peer, "proof", Buffer.from(String(height))));
      if (offer.block.header.height === height) return offer;
      throw new BftError("invalid", `a block of height ${offer.block.header.height} came instead of ${height}`);
    });
  }

  /** Restores a snapshot into the application. Returns the block that follows it. */
  snapshot(): Promise<SnapshotOffer | undefined> {
    return this.#askEachPeer(async (endpoint, peer) => {
      this.#snapshotRequest = { peer, trusted: await this.#trustedValidators(endpoint, peer) };
      await endpoint.request(peer, "snapshot", EMPTY, { timeoutMs: TRANSFER_TIMEOUT_MS });
      return this.#restored;
    });
  }

  async #askEachPeer(
    call: (endpoint: WireEndpoint, peer: string) => Promise<SnapshotOffer | undefined>,
  ): Promise<SnapshotOffer | undefined> {
    const { stateSync, logger } = this.#settings;
    const endpoint = dialPeers(this.#settings, {
      stream: (from, header, chunks) => this.#restore(from, header, chunks),
    });
    const timeoutMs = stateSync?.timeoutMs ?? stateSync?.patienceMs ?? TIMEOUT_MS; // Former name
    const end = performance.now() + timeoutMs;
    try {
      while (performance.now() < end) {
        for (const { id } of otherPeers(this.#settings)) {
          if (!endpoint.isConnected(id)) continue;
          const offer = await call(endpoint, id).catch((error: unknown) =>
            logger.info({ peer: id, reason: String(error) }, "this peer could not help to join"),
          );
          if (offer) return offer;
        }
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
      return undefined;
    } finally {
      await endpoint.stop();
    }
  }

  async #trustedValidators(endpoint: WireEndpoint, peer: string): Promise<ValidatorSet> {
    const trust = this.#settings.stateSync?.trust;
    if (!trust) return this.#genesis;
    return readTrustedHeader(
      this.#rules,
      trust,
      await endpoint.request(peer, "anchor", Buffer.from(String(trust.height))),
    );
  }

  async #restore(from: string, header: Buffer, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { application, logger } = this.#settings;
    if (from !== this.#snapshotRequest?.peer || this.#restored || !application.snapshots)
      throw new BftError("invalid", "this snapshot was not asked for");
    const { trusted } = this.#snapshotRequest;
    this.#snapshotRequest = undefined;
    const offer = readOffer(this.#rules, trusted, header);
    await replaceFile(this.#markerPath, []);
    const { height, appHash } = offer.before;
    const restored = await application.snapshots.restore(BigInt(height), chunks, Buffer.from(appHash, "hex"));
    const hash = Buffer.from(restored).toString("hex");
    if (hash !== appHash)
      throw new BftError("invalid", `the snapshot's hash is ${hash}, the validators signed ${appHash}`);
    logger.info({ height, peer: from }, "snapshot restored");
    this.#restored = offer;
  }
}
