/**
 * Takes back the blocks that a miner made while its clock was far ahead.
 *
 * No peer accepts them, and once the clock is right, the miner can't build on them either. Other miners would outgrow
 * them; without any, the chain would stand still until their time has come. A clock that is far behind makes good
 * blocks look the same, so the peers must agree.
 */
import type { Logger } from "@coracle/pod";
import type { Chain, ChainEntry } from "../chain/types.ts";
import type { Network, PeerInfo } from "../p2p/types.ts";
import type { NodeClock } from "./clock.ts";

const CHECK_EVERY_MS = 5_000;
/** Blocks that will be valid sooner than this are waited for. */
const MAX_WAIT_SECONDS = 15 * 60;

type Witness = Pick<PeerInfo, "isReady" | "clockSeconds" | "startHeight" | "bestHeight">;

/** The first of the blocks at the tip that are too new by all clocks, if no peer has come as far. */
export function firstFutureBlock(
  { tip, network }: Pick<Chain, "tip" | "network">,
  nowSeconds: number,
  peers: readonly Witness[],
): ChainEntry | undefined {
  const witnesses = peers.filter(({ isReady }) => isReady);
  const latestClock = Math.max(nowSeconds, ...witnesses.map(({ clockSeconds }) => clockSeconds));
  const maxTime = latestClock + network.maxFutureSeconds + MAX_WAIT_SECONDS;
  if (witnesses.length === 0 || tip.time <= maxTime) return undefined;
  let first = tip;
  while (first.parent && first.parent.time > maxTime) first = first.parent;
  const isShared = witnesses.some(({ startHeight, bestHeight = startHeight }) => bestHeight >= first.height);
  return isShared ? undefined : first;
}

/** Returns a function that stops it. */
export function dropFutureBlocks(chain: Chain, network: Network, clock: NodeClock, logger: Logger): () => void {
  const timer = setInterval(() => {
    const first = !clock.network.isSet && firstFutureBlock(chain, clock.wallMs() / 1000, network.peers());
    if (!first) return;
    logger.warn("blocks that were mined with a wrong clock are dropped", { from: first.height, to: chain.tip.height });
    chain.invalidate(first.hash).catch((error) => logger.error("the blocks could not be dropped", { error }));
  }, CHECK_EVERY_MS);
  return () => clearInterval(timer);
}
