/**
 * The calls to a Bitcoin node that this program needs. The node can be Bitcoin Core 27 or later, or
 * `systems/blockchain`. It needs neither a wallet nor an index.
 */
import type { Bytes } from "@coracle/evm";
import { targetRate } from "../fees/rate.ts";
import { type BitcoinBlock, type Outpoint, readBlock } from "./block.ts";
import { BitcoinError, isPruned, prunedError } from "./errors.ts";
import { type Mempool, mempoolOf } from "./mempool.ts";
import { type BitcoinAddress, rpcOf } from "./rpc.ts";

export interface BlockRef {
  readonly height: number;
  readonly hash: string;
}

export interface BitcoinTip extends BlockRef {
  /** `main`, `test`, `testnet4`, `signet`, `regtest`, or `devnet` of systems/blockchain. */
  readonly chain: string;
  /** The lowest block that a pruned node still has. */
  readonly pruneHeight?: number | undefined;
}

/** All methods reject with BitcoinError. */
export interface Bitcoin extends Mempool {
  /**
   * Rejects with `syncing` while the node lacks part of the chain. Its answers would look like a reorganisation, or
   * like a time without deposits.
   */
  tip(): Promise<BitcoinTip>;
  /** The hash at this height of the active chain. Undefined above the tip. */
  hashAt(height: number): Promise<string | undefined>;
  /** The block may be on any branch. */
  block(blockRef: BlockRef): Promise<BitcoinBlock>;
  /** Whether a transaction spends this output. It may still wait for a block. */
  isSpent(outpoint: Outpoint): Promise<boolean>;
  /** Resolves with undefined once the node has the transaction, or with its reason for refusing. Safe to repeat. */
  send(transaction: Bytes): Promise<string | undefined>;
  /** The fee engine's first bid in sat/vB, for confirmation within this many blocks. */
  feeRate(withinBlocks: number): Promise<number>;
  /** Returns a client for the same node whose calls end when the signal aborts. */
  until(signal: AbortSignal): Bitcoin;
}

const OUT_OF_RANGE = -8;
/** The transaction's outputs are already on the chain. */
const ALREADY_IN_CHAIN = -27;
/** Bitcoin Core's RPC_VERIFY_ERROR and RPC_VERIFY_REJECTED. */
const REJECTION_CODES = [-25, -26];
/** A node may know the headers of a few blocks that it is still fetching. */
const MAX_BLOCKS_BEHIND = 6;
/** The main network has a block every ten minutes, and a block's time is right within two hours. */
const MAX_TIP_AGE_MS = 6 * 3_600_000;

/** A single node mines these, whenever it likes. */
export const TEST_CHAINS = ["regtest", "devnet"];

export interface ChainInfo {
  readonly chain: string;
  readonly blocks: number;
  readonly headers: number;
  readonly bestblockhash: string;
  /** Of the last block, in seconds since 1970. */
  readonly time: number;
  readonly initialblockdownload: boolean;
  readonly pruneheight?: number;
}

export function connectBitcoin(address: BitcoinAddress, signal?: AbortSignal): Bitcoin {
  const call = rpcOf(address);
  const request = async <T>(method: string, ...params: unknown[]): Promise<T> =>
    (await call(method, params, signal)) as T;
  const mempool = mempoolOf(request);
  return {
    ...mempool,
    async tip() {
      const info = await request<ChainInfo>("getblockchaininfo");
      if (isSyncing(info)) throw syncingError(address.url, info);
      return { chain: info.chain, height: info.blocks, hash: info.bestblockhash, pruneHeight: info.pruneheight };
    },
    hashAt: (height) => undefinedOnError(request<string>("getblockhash", height), OUT_OF_RANGE),
    async block({ height, hash }) {
      const hex = await request<string>("getblock", hash, 0).catch((error: unknown) => {
        throw isPruned(error) ? prunedError(height, error) : error;
      });
      const found = readBlock(Buffer.from(hex, "hex"), height);
      if (found.hash === hash) return found;
      throw new BitcoinError("error", `${address.url} returned block ${found.hash} instead of ${hash}.`);
    },
    isSpent: async ({ txid, index }) => (await request("gettxout", txid, index, true)) === null,
    async send(transaction) {
      try {
        await request("sendrawtransaction", Buffer.from(transaction).toString("hex"));
      } catch (error) {
        if (!(error instanceof BitcoinError) || error.rpcCode === undefined) throw error;
        if (error.rpcCode === ALREADY_IN_CHAIN) return undefined;
        if (REJECTION_CODES.includes(error.rpcCode)) return error.message;
        throw error;
      }
      return undefined;
    },
    feeRate: async (withinBlocks) => targetRate(await mempool.feeMarket(withinBlocks)),
    until: (until) => connectBitcoin(address, until),
  };
}

/** The calls of a client, for a wrapper that replaces some of them. */
export const forwardTo = (bitcoin: Bitcoin): Omit<Bitcoin, "until"> => ({
  tip: () => bitcoin.tip(),
  hashAt: (height) => bitcoin.hashAt(height),
  block: (blockRef) => bitcoin.block(blockRef),
  isSpent: (outpoint) => bitcoin.isSpent(outpoint),
  send: (transaction) => bitcoin.send(transaction),
  test: (transactions) => bitcoin.test(transactions),
  feeRate: (withinBlocks) => bitcoin.feeRate(withinBlocks),
  feeMarket: (withinBlocks) => bitcoin.feeMarket(withinBlocks),
  mempoolSpender: (outpoint) => bitcoin.mempoolSpender(outpoint),
});

/** The time of the node's newest block, in milliseconds since 1970. Unlike `tip`, it relies on no clock of ours. */
export async function newestBlockTime(address: BitcoinAddress, signal: AbortSignal): Promise<number | undefined> {
  const info = (await rpcOf(address)("getblockchaininfo", [], signal).catch(() => undefined)) as ChainInfo | undefined;
  return typeof info?.time === "number" ? info.time * 1000 : undefined;
}

/** `initialblockdownload` never turns true again once it is false, so check the headers and the tip's age too. */
const isSyncing = ({ initialblockdownload, headers, blocks, chain, time }: ChainInfo): boolean =>
  initialblockdownload ||
  headers - blocks > MAX_BLOCKS_BEHIND ||
  (chain === "main" && Date.now() - time * 1000 > MAX_TIP_AGE_MS);

function syncingError(url: string, { blocks, headers }: ChainInfo): BitcoinError {
  const reason =
    blocks < headers
      ? `is still fetching the chain: it has ${Math.floor((100 * blocks) / headers)} % of the blocks`
      : `waits for newer blocks: its last one, ${blocks}, is old`;
  return new BitcoinError("syncing", `The Bitcoin node at ${url} ${reason}.`);
}

async function undefinedOnError<T>(answer: Promise<T>, rpcCode: number): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof BitcoinError && error.rpcCode === rpcCode) return undefined;
    throw error;
  }
}
