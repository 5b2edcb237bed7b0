/** Asks the peers whether a node that gave up its files could get the chain from them again. */
import { pause } from "@coracle/base/async";
import type { WireEndpoint } from "@coracle/wire";
import type { BftOptions } from "../options.ts";
import { dialPeers, otherPeers } from "./peers.ts";

export interface SourceQuery extends Pick<BftOptions, "nodeKey" | "peers" | "tls"> {
  readonly genesis: Pick<BftOptions["genesis"], "chainId" | "initialHeight">;
  /** The source must have reached this height. */
  readonly height: number;
  /** What would do, best first: all blocks from the first on, or a snapshot and the blocks after it. */
  readonly kinds: readonly ChainSource["kind"][];
}

export interface ChainSource {
  readonly kind: "blocks" | "snapshot";
  readonly peer: string;
}

const RETRY_MS = 250;

/** Waits until one of the configured peers has the chain. Rejects only when `signal` aborts. */
export async function findSource(query: SourceQuery, signal: AbortSignal): Promise<ChainSource> {
  const endpoint = dialPeers(query, {});
  try {
    for (;;) {
      await pause(RETRY_MS, signal);
      signal.throwIfAborted();
      for (const kind of query.kinds)
        for (const { id: peer } of otherPeers(query))
          if (endpoint.isConnected(peer) && (await isSource(endpoint, query, { kind, peer }))) return { kind, peer };
    }
  } finally {
    await endpoint.stop();
  }
}

async function isSource(endpoint: WireEndpoint, query: SourceQuery, { kind, peer }: ChainSource): Promise<boolean> {
  const ask = (method: string, text = "") => endpoint.request(peer, method, Buffer.from(text));
  try {
    const first = kind === "blocks" ? (query.genesis.initialHeight ?? 1) : Number(await ask("snapshot-height")) + 1;
    // A peer refuses this request for a block that it lacks.
    for (const height of [first, Math.max(first, query.height)]) await ask("anchor", String(height));
    return true;
  } catch {
    return false;
  }
}
