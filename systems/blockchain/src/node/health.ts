/** The node's readiness and liveness checks. */
import type { HealthCheck } from "@coracle/pod";
import type { Chain } from "../chain/types.ts";
import type { Network } from "../p2p/types.ts";

/**
 * Ready while the chain works and no peer is known to be ahead. The tip's age does not count: on a private chain
 * without miners, the last block may be a month old.
 */
export const readiness =
  (chain: Pick<Chain, "state" | "tip" | "bestHeader" | "snapshot">, network: Pick<Network, "isSyncing">): HealthCheck =>
  () => {
    if (chain.state.kind === "failed" || chain.state.kind === "disk-full") return chain.state.message;
    if (chain.state.kind === "closed") return "the chain is closed";
    if (chain.snapshot.isAwaited) return "waiting for the snapshot that SNAPSHOT_HASH names";
    return network.isSyncing ? `catching up: block ${chain.tip.height} of ${chain.bestHeader.height}` : undefined;
  };

/** A restart may repair a database that failed, but not a full disk. */
export const liveness =
  (chain: Pick<Chain, "state">): HealthCheck =>
  () =>
    chain.state.kind === "failed" ? chain.state.message : undefined;
