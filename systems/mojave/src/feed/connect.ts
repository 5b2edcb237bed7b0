/** The client of the block feed: requests blocks from one peer, a sequencer or a node, and sends it transactions. */
import { randomUUID } from "node:crypto";
import { MAX_TIMER_MS } from "@coracle/base/async";
import { type Bytes, EMPTY, fromInteger, toInteger } from "@coracle/evm";
import { createEndpoint, type WireEndpoint } from "@coracle/wire";
import { MojaveError, messageOf } from "../errors.ts";
import type { Finality } from "../settlement/finality.ts";
import { CopyDeadline } from "./copy-deadline.ts";
import {
  BLOCKS_POLL_MS,
  type BlocksResponse,
  type CopyHead,
  decodeBlocksResponse,
  decodeCopyHead,
  decodeFinality,
  decodeSeals,
  decodeSubmitted,
  decodeWaiting,
  encodeTransactions,
  type FeedNetwork,
  methods,
  networkName,
  PENDING_POLL_MS,
  PROTOCOL,
  SOURCE,
} from "./protocol.ts";
import type { SubmitResult } from "./source.ts";
import type { PendingResponse } from "./waiting.ts";

export interface FeedAddress {
  /** Resolved again for every connection. */
  readonly host: string;
  readonly port: number;
}

export interface FeedClient {
  /** The source's blocks from this height on. Answers at once, or within a second if there is nothing new. */
  blocks(from: bigint): Promise<BlocksResponse>;
  /** Resolves, with a result each, once they can't be lost. If it rejects, they may still be mined: resend the same. */
  submit(raw: readonly Bytes[]): Promise<readonly SubmitResult[]>;
  /** Waiting transactions from this number on. Pass 0, or the `end` of the last answer. Answers within 15 seconds. */
  waiting(from: bigint): Promise<PendingResponse>;
  /** The sequencers' signatures (seals) of the blocks from this height on, as many as fit in one answer. */
  seals(from: bigint): Promise<readonly Bytes[]>;
  finality(): Promise<Finality>;
  /** The lowest tip to suggest to wallets, in wei. */
  tip(): Promise<bigint>;
  /** Sends a request of `deposits/relay.ts`. */
  deposits(payload: Bytes): Promise<Bytes>;
  /** Passes a copy of the source's chain to `take`. Resolves or rejects as `take` does. */
  copy(take: TakeCopy): Promise<void>;
  stop(): Promise<void>;
}

export type TakeCopy = (head: CopyHead, chunks: AsyncIterable<Bytes>) => Promise<void>;

/** The time limit for answers about blocks. A working source is always faster. */
const TIMEOUT_MS = 3 * BLOCKS_POLL_MS;
const MIN_EMPTY_POLL_MS = 100;
const SUBMIT_TIMEOUT_MS = 5000;
/** A sequencer answers ten a second, and lets 50 wait. */
const DEPOSITS_TIMEOUT_MS = 10_000;
const RETRY_MS = { retryMinMs: 50, retryMaxMs: 1000 };

/** Pauses if an empty answer came at once. A correct source long-polls; a faulty one must not cause a busy loop. */
async function paced<T>(call: () => Promise<readonly [answer: T, count: number]>): Promise<T> {
  const begin = performance.now();
  const [answer, count] = await call();
  if (count === 0 && performance.now() - begin < MIN_EMPTY_POLL_MS)
    await new Promise((resolve) => setTimeout(resolve, MIN_EMPTY_POLL_MS));
  return answer;
}

/**
 * Keeps a connection until it is stopped. Calls reject with `unreachable` if there is no connection or no answer, and
 * with `invalid` if the answer is corrupt.
 */
export function connectFeed({ host, port }: FeedAddress, network: FeedNetwork): FeedClient {
  // The calls that wait for a connection.
  const waiting = new Set<{ resolve(): void; reject(reason: Error): void }>();
  let onCopy: TakeCopy | undefined;
  const endpoint: WireEndpoint = createEndpoint({
    protocol: PROTOCOL,
    cluster: networkName(network),
    // Use a unique id, so that the source never confuses this connection with another.
    id: randomUUID(),
    listen: false,
    handlers: {
      up: () => settleWaiters(({ resolve }) => resolve()),
      stream: async (_, head, chunks) => {
        if (!onCopy) throw new MojaveError("refused", "Nobody has asked for a copy.");
        await onCopy(decodeCopyHead(head), chunks);
      },
      down: (_, reason) => settleWaiters(({ reject }) => reject(reason)),
    },
    limits: RETRY_MS,
  });
  const settleWaiters = (action: (caller: { resolve(): void; reject(reason: Error): void }) => void) => {
    for (const caller of waiting) action(caller);
    waiting.clear();
  };
  endpoint.setPeers([{ id: SOURCE, host, port }]);
  const call = async (method: string, payload: Bytes, timeoutMs: number, signal?: AbortSignal): Promise<Bytes> => {
    try {
      if (!endpoint.isConnected(SOURCE))
        await new Promise<void>((resolve, reject) => void waiting.add({ resolve, reject }));
      return await endpoint.request(SOURCE, method, payload, { timeoutMs, ...(signal && { signal }) });
    } catch (error) {
      throw new MojaveError("unreachable", `${host}:${port}: ${messageOf(error)}`, { cause: error });
    }
  };
  return {
    deposits: (payload) => call(methods.deposits, payload, DEPOSITS_TIMEOUT_MS),
    tip: async () => toInteger((await call(methods.tip, EMPTY, TIMEOUT_MS)).subarray(0, 8)),
    finality: async () => decodeFinality(await call(methods.finality, new Uint8Array(), TIMEOUT_MS)),
    blocks: (from) =>
      paced(async () => {
        const response = decodeBlocksResponse(await call(methods.blocks, fromInteger(from), TIMEOUT_MS));
        return [response, response.blocks.length];
      }),
    submit: async (raw) => {
      const answers = decodeSubmitted(await call(methods.submit, encodeTransactions(raw), SUBMIT_TIMEOUT_MS));
      if (answers.length !== raw.length)
        throw new MojaveError(
          "invalid",
          `${host}:${port} has answered ${answers.length} of ${raw.length} transactions.`,
        );
      return answers;
    },
    waiting: (from) =>
      paced(async () => {
        const waiting = decodeWaiting(await call(methods.waiting, fromInteger(from), PENDING_POLL_MS + TIMEOUT_MS));
        return [waiting, waiting.raw.length];
      }),
    seals: async (from) => decodeSeals(await call(methods.seals, fromInteger(from), TIMEOUT_MS)),
    copy: async (take) => {
      const deadline = new CopyDeadline();
      onCopy = (head, chunks) => take(head, deadline.counted(chunks));
      await call(methods.copy, EMPTY, MAX_TIMER_MS, deadline.signal).finally(() => {
        deadline.stop();
        onCopy = undefined;
      });
    },
    stop: async () => {
      await endpoint.stop();
      settleWaiters(({ reject }) => reject(new MojaveError("unreachable", "This connection was stopped.")));
    },
  };
}
