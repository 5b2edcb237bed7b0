/** Live data from the node. All pages share one connection for it, so they need not poll. */
import { createContext, type ReactNode, useCallback, useContext, useEffect, useMemo, useRef, useState } from "react";
import type { BlockView, ChainView } from "../../../src/web/views.ts";
import { request } from "./client.ts";
import { listen, type ServerEvent } from "./events.ts";
import { useSession } from "./session.tsx";

export interface Live {
  /** False until the first connection is made or has failed. Data loaded earlier might miss an event. */
  readonly isReady: boolean;
  readonly isConnected: boolean;
  /** Whether an earlier connection has begun or failed, so that events may have been missed. */
  readonly isReconnect: boolean;
  readonly chain: ChainView | undefined;
  /** The last event about the mempool on this connection. */
  readonly mempool?: Partial<ChainView>;
  /** Blocks that came since this page was opened, newest first. Their number is limited. */
  readonly blocks: readonly BlockView[];
  /** Increases when lists of blocks must be loaded again: after a reorganisation or missed events. */
  readonly generation: number;
  /** Increases with each event about a wallet's payments. */
  readonly payments: number;
  /**
   * A version for `useData`. Changes after blocks and payments, but at most every two seconds, so that refetching on a
   * busy chain does not exhaust the rate limit.
   */
  readonly revision: string;
  /** Selects the wallet whose payment events to receive. */
  watch(wallet: string | undefined): void;
}

const MAX_BLOCKS = 200;
const nothing = (): void => undefined;
const empty: Live = {
  isReady: false,
  isConnected: false,
  isReconnect: false,
  chain: undefined,
  blocks: [],
  generation: 0,
  payments: 0,
  revision: "",
  watch: nothing,
};
const Context = createContext<Live>(empty);
export const useLive = (): Live => useContext(Context);

export function LiveProvider({ children }: { readonly children: ReactNode }) {
  const { key } = useSession();
  const [live, setLive] = useState(empty);
  const [wallet, watch] = useState(walletInAddress);
  const latestRequest = useRef(0);
  const load = useCallback(async (): Promise<void> => {
    const requestNumber = ++latestRequest.current;
    const chain = await request<ChainView>("/api/v1/blockchain").catch(() => undefined);
    if (requestNumber !== latestRequest.current) return;
    if (chain) setLive((now) => withChain(now, chain));
    else setTimeout(() => requestNumber === latestRequest.current && void load(), RETRY_MS);
  }, []);
  useEffect(() => {
    const abort = new AbortController();
    const onEvent = ({ name, data }: ServerEvent): void => {
      setLive((now) => reduce(now, name, data));
      if (name === "hello" || name === "reset" || name === "reorganised") void load();
    };
    const onConnected = (isConnected: boolean): void =>
      setLive((now) => ({ ...now, isConnected, isReady: true, isReconnect: now.isReconnect || !isConnected }));
    void listen({ key, wallet, signal: abort.signal, onEvent, onConnected });
    return () => abort.abort();
  }, [key, wallet, load]);
  const revision = useThrottled(live.chain && `${live.generation} ${live.payments} ${live.chain.height}`);
  const value = useMemo(() => ({ ...live, revision, watch }), [live, revision]);
  return <Context value={value}>{children}</Context>;
}

/** The wallet in the URL. Knowing it from the start saves a second connection after a reload. */
const walletInAddress = (): string | undefined =>
  location.pathname.startsWith("/wallet")
    ? (new URLSearchParams(location.search).get("wallet") ?? undefined)
    : undefined;

const THROTTLE_MS = 2000;
const RETRY_MS = 5000;

/** Follows `value` at most once per `THROTTLE_MS`. The first value is not delayed. */
function useThrottled(value: string | undefined): string {
  const [throttled, setThrottled] = useState(value);
  if (throttled === undefined && value !== undefined) setThrottled(value);
  const changedAt = useRef(0);
  useEffect(() => {
    const wait = Math.max(0, changedAt.current + THROTTLE_MS - Date.now());
    const timer = setTimeout(() => {
      changedAt.current = Date.now();
      setThrottled(value);
    }, wait);
    return () => clearTimeout(timer);
  }, [value]);
  return throttled ?? "";
}

/** Returns the new state after an event. Pure. */
export function reduce(live: Live, name: string, data: string): Live {
  switch (name) {
    case "block": {
      const { block } = JSON.parse(data) as { readonly block: BlockView };
      const blocks = [block, ...live.blocks.filter(({ height }) => height < block.height)].slice(0, MAX_BLOCKS);
      return { ...live, blocks, chain: live.chain && withBlock(live.chain, block) };
    }
    case "mempool": {
      const mempool = JSON.parse(data) as Partial<ChainView>;
      return { ...live, mempool, chain: live.chain && { ...live.chain, ...mempool } };
    }
    case "payment":
      return { ...live, payments: live.payments + 1 };
    // Pages load their data after the first `hello`. A later one means a reconnect, so events may have been missed.
    case "hello":
      return live.isReconnect
        ? { ...live, mempool: {}, generation: live.generation + 1, payments: live.payments + 1 }
        : { ...live, isReconnect: true };
    case "reset":
    case "reorganised":
      return { ...live, blocks: [], generation: live.generation + 1, payments: live.payments + 1 };
    default:
      return live;
  }
}

/** Events may be newer than the fetched state of the chain, so they are applied to it again. */
const withChain = (live: Live, chain: ChainView): Live => ({
  ...live,
  chain: { ...live.blocks.reduceRight(withBlock, chain), ...live.mempool },
});

function withBlock(chain: ChainView, block: BlockView): ChainView {
  // The fetched state already includes this block, or there was a reorganisation and a new fetch follows.
  if (block.height <= chain.height) return chain;
  return {
    ...chain,
    height: block.height,
    headers: Math.max(chain.headers, block.height),
    difficulty: block.difficulty,
    total_blocks: block.height + 1,
    total_transactions: chain.total_transactions + block.transaction_count,
    last_block_hash: block.hash,
    last_block_timestamp: block.timestamp,
  };
}

/** Combines the blocks of events with the loaded ones. Events may be missing where the page has reconnected. */
export function merged(fresh: readonly BlockView[], known: readonly BlockView[]): readonly BlockView[] {
  const byHeight = new Map([...known, ...fresh].map((block) => [block.height, block]));
  return [...byHeight.values()].sort((a, b) => b.height - a.height);
}
