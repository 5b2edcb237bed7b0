/**
 * An application at a chain's public address, for drills (fault-injection runs). It sends one transaction after the
 * other, each with an event, and listens with one filter from beginning to end, as ethers does. Every request has a new
 * connection, so that any node may get it.
 */
import { randomBytes } from "node:crypto";
import { pause } from "@coracle/base/async";
import { encodeRequest, type JsonRpcResponse, jsonRpc } from "@coracle/base/json-rpc";
import { fromHex, toHex } from "../bytes/hex.ts";
import { addressOfKey } from "../crypto/signature.ts";
import { signTransaction } from "../transaction/codec.ts";
import type { PeerAddress } from "./peer.ts";

type Locate = () => Promise<PeerAddress | undefined>;

export interface PublicClientOptions {
  readonly chainId: bigint;
  readonly service: Locate;
  /** Where the filter is polled. Default: at the Service. */
  readonly ingress?: Locate | undefined;
  /** Default: 250. */
  readonly pollMs?: number;
}

/** Like `ScenarioContext.waitFor`. */
type WaitFor = (what: string, condition: () => boolean) => Promise<void>;

const GWEI = 10n ** 9n;
/** viem's. */
const TIMEOUT_MS = 10_000;
/** The node that got a transaction may be gone, together with its pool. */
const RESEND_MS = 3000;

export class PublicClient {
  readonly #options: PublicClientOptions;
  readonly #key = new Uint8Array(randomBytes(32));
  readonly #topic = toHex(randomBytes(32));
  readonly #stopped = new AbortController();
  /** The blocks of the transactions that have a receipt and were not judged yet, by hash, oldest first. */
  readonly #receipts = new Map<string, number>();
  readonly #heard = new Set<string>();
  readonly #problems: string[] = [];
  #repeated = 0;
  #running: Promise<unknown> = Promise.resolve();

  constructor(options: PublicClientOptions) {
    this.#options = options;
  }

  /** Needs coins before `start`; one is enough for some 1,800 events. */
  get payer(): string {
    return toHex(addressOfKey(this.#key));
  }

  /** Resolves once it has heard its first event. */
  async start(waitFor: WaitFor): Promise<void> {
    const filter = this.#newFilter();
    this.#running = Promise.all([filter.then((id) => this.#listen(id)), filter.then(() => this.#send())]);
    await waitFor("an event at the public address", () => this.#heard.size > 0);
  }

  /** Waits for the event of a new transaction, and judges all that came before it since the last verdict. */
  async verdict(waitFor: WaitFor) {
    const count = this.#receipts.size;
    const lastHeard = () => [...this.#receipts.keys()].findLastIndex((hash) => this.#heard.has(hash));
    await waitFor("a new event at the public address", () => lastHeard() >= count);
    const judged = [...this.#receipts].slice(0, lastHeard() + 1);
    const missed = judged.filter(([hash]) => !this.#heard.has(hash));
    for (const [hash] of judged) this.#receipts.delete(hash);
    const counts = `${judged.length} events, ${missed.length} missed, ${this.#repeated} repeated`;
    this.#repeated = 0;
    return {
      facts: { "at the public address": counts },
      broken: [
        ...this.#problems.splice(0),
        ...missed.map(([hash, height]) => `a listener missed the event of ${hash}, in block ${height}`),
      ],
    };
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#running;
  }

  async #listen(first: string | undefined): Promise<void> {
    for (let id = first; await this.#pause();) {
      const { result = [], error } = await this.#call<readonly { readonly transactionHash: string }[]>(
        this.#filterAddress,
        "eth_getFilterChanges",
        [id],
      );
      for (const { transactionHash } of result) {
        if (this.#heard.has(transactionHash)) this.#repeated++;
        this.#heard.add(transactionHash);
      }
      if (error?.message !== "filter not found") continue;
      const problem = "the public address has lost a listener's filter";
      if (!this.#problems.includes(problem)) this.#problems.push(problem);
      id = await this.#newFilter();
    }
  }

  #newFilter(): Promise<string | undefined> {
    return this.#resultOf<string>(this.#filterAddress, "eth_newFilter", [{ topics: [this.#topic] }]);
  }

  async #send(): Promise<void> {
    for (let nonce = 0; !this.#stopped.signal.aborted; nonce++) {
      const { hash, encoded } = this.#sign(nonce);
      const block = await this.#mine(toHex(hash), toHex(encoded));
      if (block === undefined) return;
      await this.#checkState(Number(block), nonce);
      this.#receipts.set(toHex(hash), Number(block));
    }
  }

  /** Resolves with the block in the receipt; with undefined if the client is stopped. */
  async #mine(hash: string, raw: string): Promise<string | undefined> {
    const { service } = this.#options;
    let sentAt = Number.NEGATIVE_INFINITY;
    do {
      if (performance.now() - sentAt > RESEND_MS) {
        await this.#call(service, "eth_sendRawTransaction", [raw]);
        sentAt = performance.now();
      }
      const { result } = await this.#call<{ blockNumber: string } | null>(service, "eth_getTransactionReceipt", [hash]);
      if (result) return result.blockNumber;
    } while (await this.#pause());
    return undefined;
  }

  /** A refusal is no fault: the client asks again. */
  async #checkState(height: number, nonce: number): Promise<void> {
    const { service } = this.#options;
    const [count, head] = await Promise.all([
      this.#resultOf<string>(service, "eth_getTransactionCount", [this.payer, "latest"]),
      this.#resultOf<string>(service, "eth_blockNumber", []),
    ]);
    const after = `after its receipt from block ${height}, a client was told`;
    if (Number(head) < height) this.#problems.push(`${after} that block ${Number(head)} is the newest`);
    if (Number(count) <= nonce) this.#problems.push(`${after} its former nonce`);
  }

  /** Creates a contract whose constructor logs the topic, and leaves no code: PUSH32 topic, PUSH1 0, DUP1, LOG1. */
  #sign(nonce: number) {
    const fees = { maxPriorityFeePerGas: 10n * GWEI, maxFeePerGas: 100n * GWEI, gasLimit: 60_000n };
    const call = { to: undefined, value: 0n, data: fromHex(`0x7f${this.#topic.slice(2)}600080a1`), accessList: [] };
    const { chainId } = this.#options;
    return signTransaction({ type: 2, chainId, nonce: BigInt(nonce), ...fees, ...call }, this.#key);
  }

  get #filterAddress(): Locate {
    return this.#options.ingress ?? this.#options.service;
  }

  /** Asks until there is a result. Undefined if the client is stopped. */
  async #resultOf<T>(locate: Locate, method: string, params: readonly unknown[]): Promise<T | undefined> {
    do {
      const { result } = await this.#call<T>(locate, method, params);
      if (result !== undefined) return result;
    } while (await this.#pause());
    return undefined;
  }

  async #call<T>(locate: Locate, method: string, params: readonly unknown[]): Promise<Partial<JsonRpcResponse<T>>> {
    const address = await locate();
    if (!address) return {};
    return jsonRpc(`http://${address.host}:${address.port}`, {
      timeoutMs: TIMEOUT_MS,
      headers: { connection: "close" },
    })
      .send<T>(encodeRequest(method, params), this.#stopped.signal)
      .catch(() => ({}));
  }

  #pause(): Promise<boolean> {
    return pause(this.#options.pollMs ?? 250, this.#stopped.signal);
  }
}
