/** What pruned nodes promise to their peers (BIP 159): the newest 288 blocks, instead of all. */
import { BLOCKS_TO_KEEP } from "../chain/prune/mode.ts";
import type { Chain, ChainEntry } from "../chain/types.ts";
import type { ResolvedNetworkOptions } from "./options.ts";
import type { Peer } from "./peer.ts";
import { SERVICES } from "./wire/types.ts";

/** A margin for the tips of two nodes differing while a request is in flight. */
const RACE_BUFFER_BLOCKS = 2;

/** The services that say which blocks this node has. */
const blockServices = ({ pruning, snapshot }: Pick<Chain, "pruning" | "snapshot">): bigint =>
  pruning.mode.kind === "off" && !snapshot.isAwaited && !snapshot.backgroundValidation
    ? SERVICES.network | SERVICES.networkLimited
    : SERVICES.networkLimited;

/** The service bits that this node advertises. */
export const servicesOf = ({ chain, filters, encrypts }: ResolvedNetworkOptions): bigint =>
  blockServices(chain) | SERVICES.witness | (filters ? SERVICES.filters : 0n) | (encrypts ? SERVICES.encryption : 0n);

const isLimited = (services: bigint): boolean =>
  (services & SERVICES.network) === 0n && (services & SERVICES.networkLimited) !== 0n;

/** Whether the block is too old to ask this peer for it. */
export const isTooOldFor = ({ version, best }: Peer, { height }: ChainEntry): boolean =>
  isLimited(version?.services ?? 0n) && (best?.height ?? 0) - height >= BLOCKS_TO_KEEP - RACE_BUFFER_BLOCKS;

/**
 * Whether the block is older than this node promises. As in Bitcoin Core, such blocks are never sent, even those that
 * are still here, so that nobody learns how far this node has pruned.
 */
export const isTooOldToServe = (services: bigint, chain: Pick<Chain, "tip">, { height }: ChainEntry): boolean =>
  isLimited(services) && chain.tip.height - height > BLOCKS_TO_KEEP + RACE_BUFFER_BLOCKS;
