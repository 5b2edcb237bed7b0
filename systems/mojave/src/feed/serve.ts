/**
 * The server of the block feed: gives other nodes (followers) blocks with their signatures (seals), and accepts their
 * transactions. Followers long-poll, so nothing is buffered for those that are gone or slow.
 */
import { type Bytes, EMPTY, encodeBlock, fromInteger, toInteger } from "@coracle/evm";
import { type Logger, silentLogger } from "@coracle/pod";
import { createEndpoint, type WireEndpoint } from "@coracle/wire";
import { MojaveError } from "../errors.ts";
import { waitForEvent } from "../leader/wait-for-event.ts";
import { recordNames } from "../records/names.ts";
import { finalityOf } from "../settlement/finality.ts";
import { CopySender, sealsFrom } from "./copies.ts";
import {
  BLOCKS_POLL_MS,
  decodeTransactions,
  encodeBlocksResponse,
  encodeFinality,
  encodeSubmitted,
  encodeWaiting,
  MAX_REQUEST_BYTES,
  MAX_SUBMITTED,
  methods,
  networkName,
  PENDING_POLL_MS,
  PROTOCOL,
  type SealedBlock,
  SOURCE,
} from "./protocol.ts";
import type { FeedSource } from "./source.ts";
import { WaitingTransactions } from "./waiting.ts";

export interface FeedOptions {
  /** Default: all addresses. */
  readonly host?: string | undefined;
  /** With 0, any free port. */
  readonly port: number;
  readonly logger?: Logger | undefined;
}

export interface FeedServer {
  readonly port: number;
  stop(): Promise<void>;
}

/** Maximum number of blocks per answer. */
const MAX_BLOCKS = 64;
const MAX_BYTES = 2 << 20;
/** Further connections are refused. */
const MAX_FOLLOWERS = 256;
/** Maximum number of concurrent requests per follower. It polls for blocks and sends transactions at the same time. */
const MAX_REQUESTS = 16;
/** A follower may leave this many bytes of answers unread. */
const MAX_UNREAD_BYTES = 32 << 20;

/** Resolves once the feed listens. Rejects if the port is in use. */
export async function serveFeed(source: FeedSource, options: FeedOptions): Promise<FeedServer> {
  const feed = new Feed(source);
  const { host, port, logger = silentLogger } = options;
  const copies = new CopySender(source);
  const endpoint: WireEndpoint = createEndpoint({
    protocol: PROTOCOL,
    cluster: networkName({ chainId: source.chain.reader.chainId, genesisHash: source.chain.genesisHash }),
    id: SOURCE,
    host,
    port,
    handlers: {
      request: (follower, method, payload, signal) => {
        if (method !== methods.copy) return feed.answer(method, payload, signal);
        return copies.send((...copy) => endpoint.stream(follower, ...copy)).then(() => EMPTY);
      },
      refused: (address, reason) => logger.warn("a follower was refused", { address, reason: reason.message }),
    },
    limits: {
      maxFrameBytes: MAX_REQUEST_BYTES,
      maxBufferedBytes: MAX_UNREAD_BYTES,
      maxRequests: MAX_REQUESTS,
      maxConnections: MAX_FOLLOWERS,
    },
  });
  await endpoint.start();
  return {
    port: endpoint.port,
    stop: async () => {
      feed.stop();
      await endpoint.stop();
    },
  };
}

type Handler = (payload: Bytes, signal: AbortSignal) => Promise<Bytes>;

class Feed {
  readonly #source: FeedSource;
  readonly #waiting: WaitingTransactions;
  /** The last answer. Most followers request the same block at the same time. */
  #cachedResponse: { readonly cacheKey: string; readonly response: Bytes } | undefined;
  readonly #handlers: Readonly<Record<string, Handler>> = {
    [methods.blocks]: async (payload, signal) => {
      const from = numberIn(payload);
      if (!this.#blockAt(from)) await waitForEvent(BLOCKS_POLL_MS, signal, (wake) => this.#source.subscribe(wake));
      return this.#responseFrom(from);
    },
    [methods.waiting]: async (payload, signal) => {
      const from = numberIn(payload);
      const waiting = this.#waiting;
      if (from === BigInt(waiting.end)) await waitForEvent(PENDING_POLL_MS, signal, (wake) => waiting.subscribe(wake));
      return encodeWaiting(waiting.since(from));
    },
    [methods.submit]: (payload) => this.#submit(decodeTransactions(payload)),
    [methods.finality]: async () => encodeFinality(finalityOf(this.#source.chain)),
    [methods.tip]: async () => fromInteger(this.#source.minimumTip?.() ?? 0n),
    [methods.deposits]: (payload) =>
      this.#source.deposits?.(payload) ?? Promise.reject(new MojaveError("refused", "This feed reaches no bridge.")),
    [methods.seals]: async (payload) => sealsFrom(this.#source, numberIn(payload)),
  } satisfies Record<Exclude<keyof typeof methods, "copy">, Handler>;

  constructor(source: FeedSource) {
    this.#source = source;
    this.#waiting = new WaitingTransactions(source.node);
  }

  /** `signal` aborts when the follower disconnects. */
  async answer(method: string, payload: Bytes, signal: AbortSignal): Promise<Bytes> {
    const answer = Object.hasOwn(this.#handlers, method) ? this.#handlers[method] : undefined;
    if (!answer) throw new MojaveError("invalid", `This feed has no ${method.slice(0, 100)}.`);
    return answer(payload, signal);
  }

  stop(): void {
    this.#waiting.stop();
  }

  async #submit(raw: readonly Bytes[]): Promise<Bytes> {
    if (raw.length > MAX_SUBMITTED)
      throw new MojaveError("refused", `Send at most ${MAX_SUBMITTED} transactions at once.`);
    return encodeSubmitted(await this.#source.submit(raw));
  }

  #responseFrom(from: bigint): Bytes {
    const { chain, epoch } = this.#source;
    const status = { height: chain.head.number, epoch: epoch() };
    const cacheKey = [from, ...Object.values(status)].join();
    if (this.#cachedResponse?.cacheKey === cacheKey) return this.#cachedResponse.response;
    const blocks = this.#blocksFrom(from);
    const response = encodeBlocksResponse({ ...status, blocks });
    // Don't keep an empty answer: after a copy, the seals of blocks arrive later.
    if (blocks.length > 0) this.#cachedResponse = { cacheKey, response };
    return response;
  }

  #blocksFrom(from: bigint): readonly SealedBlock[] {
    const blocks: SealedBlock[] = [];
    for (let number = from, bytes = 0; bytes < MAX_BYTES && blocks.length < MAX_BLOCKS; number++) {
      const next = this.#blockAt(number);
      if (!next) break;
      blocks.push(next);
      bytes += next.block.length;
    }
    return blocks;
  }

  /** Undefined until both the block and its seal are there. */
  #blockAt(number: bigint): SealedBlock | undefined {
    const { reader } = this.#source.chain;
    const [hash, seal] = [reader.hashAt(number), this.#sealOf(number)];
    const block = hash && seal && reader.block(hash);
    return block && { block: encodeBlock(block), seal };
  }

  #sealOf(number: bigint): Bytes | undefined {
    return this.#source.records.get(recordNames.seal(number));
  }
}

const numberIn = (payload: Bytes): bigint => toInteger(payload.subarray(0, 8));
