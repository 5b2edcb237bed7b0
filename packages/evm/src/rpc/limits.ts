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

/**
 * @limit mezo and mojave: an answer with traces, logs, receipts, proofs or pool contents (mezo's
 * `json-rpc.max-answer-bytes`, mojave's `--rpc.max-answer-bytes`). Nodes with under 2 GiB of memory allow less | the
 * request gets error -32003
 */
const MAX_ANSWER_BYTES = 64 * MIB;
/**
 * @limit mezo and mojave: a node's buffers for unread answers and incomplete requests. Nodes with under 2 GiB of memory
 * allow less | the client that has waited longest is disconnected
 */
const BACKLOG_BYTES = 256 * MIB;

const defaultLimits: RpcLimits = {
  /**
   * @limit mezo and mojave: the gas of a call, an estimate or a simulation (mezo's `json-rpc.gas-cap`) | execution
   * fails if it needs more gas
   */
  gasCap: 25_000_000n,
  /**
   * @limit mezo and mojave: the duration of a call, estimate, simulation or `eth_getLogs` (mezo's
   * `json-rpc.evm-timeout`) | the request gets error -32000 or -32002
   */
  evmTimeoutMs: 5_000,
  /**
   * @limit mezo and mojave: the duration of a trace request, even with a longer `timeout` | the request gets error
   * -32000
   */
  traceTimeoutMs: 120_000,
  maxAnswerBytes: scaled(MAX_ANSWER_BYTES),
  /**
   * @limit mezo and mojave: a transaction's maximum fee, in BTC (mezo's `json-rpc.txfee-cap`) | the transaction is
   * refused with `exceeds the configured cap`
   */
  txFeeCap: 1,
  /**
   * @limit mezo and mojave: filters per node (mezo's `json-rpc.filter-cap`). Three nodes behind one Service share three
   * times this limit | a further filter gets error -32000
   */
  filterCap: 200,
  logFilterAddressCap: 0,
  proofKeysCap: 1_024,
  hasSimulate: true,
  /**
   * @limit mezo and mojave: blocks in `eth_feeHistory` (mezo's `json-rpc.feehistory-cap`) | the oldest blocks are
   * omitted
   */
  feeHistoryCap: 100,
  /**
   * @limit mezo and mojave: logs that `eth_getLogs` returns (mezo's `json-rpc.logs-cap`) | the request gets error
   * -32602
   */
  logsCap: 10_000,
  /**
   * @limit mezo and mojave: blocks that `eth_getLogs` searches (mezo's `json-rpc.block-range-cap`) | the request gets
   * error -32602
   */
  blockRangeCap: 10_000,
  /**
   * @limit mezo and mojave: the duration of a JSON-RPC batch (mezo's `json-rpc.http-timeout`) | the remaining requests
   * get error -32002
   */
  httpTimeoutMs: 30_000,
  httpIdleTimeoutMs: 120_000,
  maxOpenConnections: 0,
  allowUnprotectedTxs: false,
  estimatesInNextBlock: false,
  /** @limit mezo and mojave: requests in a JSON-RPC batch | the batch gets error -32600 */
  batchRequestLimit: 1_000,
  /** @limit mezo and mojave: bytes of all answers to a JSON-RPC batch | the remaining requests get error -32003 */
  batchResponseMaxSize: 25_000_000,
  /** @limit mezo and mojave: a JSON-RPC request or batch | it gets status 413 */
  maxBodyBytes: 5 * MIB,
  /** @limit mezo and mojave: subscriptions on one WebSocket | a further one gets error -32000 */
  subscriptionCap: 100,
  /** @limit mezo and mojave: unread data on one WebSocket | the connection is closed */
  maxUnreadBytes: 64 * MIB,
  backlogBytes: scaled(BACKLOG_BYTES),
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
