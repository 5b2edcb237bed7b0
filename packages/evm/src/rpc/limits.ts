import { defined } from "@coracle/base";
import { heapLimits } from "@coracle/base/threads";

/** Limits for clients. Names and defaults follow the `[json-rpc]` section of mezod's `app.toml`, where it has them. */
export interface RpcLimits {
  /** The gas limit of a call or an estimate. 0 means no limit. */
  readonly gasCap: bigint;
  /** How long one request may execute contracts. 0 means no limit. */
  readonly evmTimeoutMs: number;
  /** How long a request for traces may take, whatever `timeout` the client gives for each transaction. */
  readonly traceTimeoutMs: number;
  /** The maximum size of an answer that grows with the chain's data: traces, simulations, logs, receipts, the pool. */
  readonly maxAnswerBytes: number;
  /** The highest fee, in ether, of a transaction that is sent through this node. 0 means no limit. */
  readonly txFeeCap: number;
  /** The maximum number of filters at the same time. */
  readonly filterCap: number;
  /** How many contracts a filter or log search may name. 0 means geth's limit. */
  readonly logFilterAddressCap: number;
  /** How many slots an `eth_getProof` may request. 0 means no limit. */
  readonly proofKeysCap: number;
  /** Whether `eth_simulateV1` is available. */
  readonly hasSimulate: boolean;
  /** The maximum number of blocks in an `eth_feeHistory`. */
  readonly feeHistoryCap: number;
  /** The maximum number of logs in an answer. */
  readonly logsCap: number;
  /** The maximum number of blocks that a log search may cover. */
  readonly blockRangeCap: number;
  /** The time limit for receiving a whole request, and also for answering a batch. */
  readonly httpTimeoutMs: number;
  /** An unused connection is closed after this time. */
  readonly httpIdleTimeoutMs: number;
  /** 0 means as many as the operating system allows. */
  readonly maxOpenConnections: number;
  /** Whether to accept transactions without a chain id, which can be sent again on other chains. */
  readonly allowUnprotectedTxs: boolean;
  /** Whether estimates that name no block are made in the next one, as in anvil. Geth uses the newest one. */
  readonly estimatesInNextBlock: boolean;
  /** The maximum number of requests in a batch. */
  readonly batchRequestLimit: number;
  /** The maximum total size of the answers to a batch, in bytes. */
  readonly batchResponseMaxSize: number;
  /** The maximum size of a request or batch, in bytes. */
  readonly maxBodyBytes: number;
  /** The maximum number of subscriptions of one WebSocket. */
  readonly subscriptionCap: number;
  /** How many bytes may wait for the client of a WebSocket. Clients that read too slowly are disconnected. */
  readonly maxUnreadBytes: number;
  /** The bytes of requests and answers in memory for all clients. Beyond it, the slowest clients are disconnected. */
  readonly backlogBytes: number;
  /** The interval of pings. A WebSocket that has not answered a ping before the next one is closed. */
  readonly pingIntervalMs: number;
}

const MIB = 1 << 20;
/** The container's limit. Node.js reports a missing one as undefined, 0 or a huge number. */
const memoryBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY;
/** The defaults are made for 2 GiB. In a smaller container they shrink with it, down to a quarter. */
const scaled = (bytes: number): number => Math.floor(bytes * Math.max(Math.min(memoryBytes / (2048 * MIB), 1), 1 / 4));

const defaultLimits: RpcLimits = {
  gasCap: 25_000_000n,
  evmTimeoutMs: 5_000,
  traceTimeoutMs: 120_000,
  maxAnswerBytes: scaled(64 * MIB),
  txFeeCap: 1,
  filterCap: 200,
  logFilterAddressCap: 0,
  proofKeysCap: 1_024,
  hasSimulate: true,
  feeHistoryCap: 100,
  logsCap: 10_000,
  blockRangeCap: 10_000,
  httpTimeoutMs: 30_000,
  httpIdleTimeoutMs: 120_000,
  maxOpenConnections: 0,
  allowUnprotectedTxs: false,
  estimatesInNextBlock: false,
  batchRequestLimit: 1_000,
  batchResponseMaxSize: 25_000_000,
  maxBodyBytes: 5 * MIB,
  subscriptionCap: 100,
  maxUnreadBytes: 64 * MIB,
  backlogBytes: scaled(256 * MIB),
  pingIntervalMs: 30_000,
};

/**
 * Worker's `resourceLimits` for a thread that answers clients: a backstop, far above `maxAnswerBytes`. An answer is in
 * memory up to three times while it is built, and V8 ends the whole process if a large string overshoots the limit.
 */
export const threadLimits = ({ maxAnswerBytes }: Pick<RpcLimits, "maxAnswerBytes"> = defaultLimits) =>
  heapLimits(Math.max(Math.ceil((8 * maxAnswerBytes) / MIB), scaled(512), 256));

/** Returns the limits, with defaults for those that are missing or undefined. */
export function resolveLimits(given: Partial<RpcLimits> = {}): RpcLimits {
  return { ...defaultLimits, ...defined(given) };
}
