/**
 * Makes the nodes behind one address behave as one node, wherever a load balancer sends a request. Ethereum's clients
 * assume that: they read the state right after a receipt, and ethers never makes a lost filter again. Session affinity
 * would not do, since an Ingress bypasses it, a crash ends it, and AWS' load balancers refuse it.
 *
 * No answer shows an older chain than one that came before it:
 * 1. A node sends an answer only after its peers have heard of its height. That takes one exchange for each block.
 * 2. A node that has heard of a higher block waits for it before it reads. A slow node so delays only its own clients.
 * 3. A peer that does not reply in time is passed over. It may just have stood still, so a node also asks its peers
 *    before it reads if it has not done so for that long.
 *
 * A node that is cut off from its peers can't tell that from their loss. It goes on, until it turns unready.
 */
import { toHex } from "../../bytes/hex.ts";
import type { Context } from "../context.ts";
import { busy } from "../errors.ts";
import type { Delivery, Filters } from "../events/filters.ts";
import type { Dispatch, Handler } from "../server/dispatch.ts";
import type { Client } from "../server/websocket.ts";
import { FilterFile } from "./filter-file.ts";
import { FilterTable } from "./filter-table.ts";
import { Floor } from "./floor.ts";
import type { FilterRecord, Message } from "./messages.ts";
import { type PeerOptions, Peers } from "./peers.ts";
import { SharedFilters } from "./shared-filters.ts";

/**
 * @limit mezo and mojave: how long a read waits for its node to catch up with the other nodes behind the Service | the
 * read gets error -32005, and may be retried
 */
const CATCH_UP_MS = 5000;

export interface GroupOptions extends PeerOptions {
  /** The file in which the filters are kept. */
  readonly filtersFile: string;
  /** How long a request waits for a block that a peer has. Default: 5000, half of viem's timeout. */
  readonly catchUpMs?: number | undefined;
}

export type RequestHandler = (...call: [...Parameters<Handler<Client>>, delivery?: Delivery]) => unknown;

/** A request or a batch. */
class Request implements Delivery {
  readonly client: Client | undefined;
  readonly listeners: ((sentBytes: number | undefined) => void)[] = [];
  hasRead = false;

  constructor(client: Client | undefined) {
    this.client = client;
  }

  onAnswer(listener: (sentBytes: number | undefined) => void): void {
    this.listeners.push(listener);
  }
}

/** These show no blocks, or must work on a node that is behind. A subscription's id must precede its first event. */
const UNORDERED = /^(eth_(chainId|syncing|sendRawTransaction|subscribe|unsubscribe)$|net_|web3_|rpc_)/;
/** A node that lacks more blocks is syncing, and refuses at once. */
const MAX_GAP = 50n;

type GroupContext = Pick<Context, "backend" | "chain" | "limits"> & { readonly filters: Filters };

export class PeerGroup {
  readonly filters: SharedFilters;
  readonly #context: GroupContext;
  readonly #catchUpMs: number;
  readonly #peers: Peers;
  readonly #floor = new Floor();
  readonly #file: FilterFile;
  readonly #table: FilterTable;
  /** What the next exchange will send. One runs at a time, and all requests that come meanwhile share the next. */
  #next: { readonly records: Map<string, FilterRecord>; readonly replies: Promise<readonly Message[]> } | undefined;
  #running: Promise<unknown> = Promise.resolve();
  /** This node's height and the time, as of the start of the last exchange that has ended. */
  #told = { height: -1n, at: Number.NEGATIVE_INFINITY };

  constructor(context: GroupContext, options: GroupOptions, warn: (message: string) => void) {
    const { chain, limits, filters: local } = context;
    this.#context = context;
    this.#catchUpMs = options.catchUpMs ?? CATCH_UP_MS;
    this.#file = new FilterFile(options.filtersFile, warn);
    const table: FilterTable = new FilterTable(
      () => performance.now(),
      () => this.#file.save(() => table.all()),
    );
    this.#table = table;
    this.#peers = new Peers(options, {
      chain: `${chain.chainId} ${toHex(chain.genesisHash?.() ?? chain.hashAt(0n) ?? new Uint8Array())}`,
      greeting: () => ({ height: this.#height }),
      reply: (request) => this.#reply(request),
      onMessage: ({ height, filters = [] }, sender) => {
        if (height !== undefined) this.#floor.add(sender, height, performance.now());
        for (const { id, isRemoved } of filters) if (isRemoved) local.remove(id);
        table.merge(filters);
      },
      warn,
    });
    const exchange = (record: FilterRecord) => this.#exchange(record);
    this.filters = new SharedFilters({ chain, limits, table, local, peers: this.#peers, exchange });
  }

  /** Call it before clients can connect. Rejects if the port is in use. */
  async join(): Promise<void> {
    this.#table.merge(await this.#file.read());
    await this.#peers.join({ height: this.#height, filters: this.#table.all(), wantsAllFilters: true });
  }

  /** Hands over the cursors. Call it after clients were cut off. `isFlushed`: all answers had left this process. */
  async leave(isFlushed: boolean): Promise<void> {
    this.#table.settle(isFlushed);
    await Promise.all([this.#file.close(), this.#peers.leave({ filters: this.#table.all() })]);
  }

  /** Returns a dispatcher for `handle` that keeps the rules above. */
  dispatcher(handle: RequestHandler, dispatchTo: (handler: Handler<Request>) => Dispatch<Request>): Dispatch<Client> {
    const dispatch = dispatchTo((name, params, given, isGone) => {
      const request = given as Request;
      const call = () => handle(name, params, request.client, isGone, request);
      if (UNORDERED.test(name)) return call();
      request.hasRead = true;
      return this.#isCurrent ? call() : this.#catchUp().then(call);
    });
    return (body, client, isGone = () => false) => {
      const request = new Request(client);
      const answer = dispatch(body, request, isGone);
      return answer instanceof Promise || this.#mustTell(request) ? this.#finish(request, answer, isGone) : answer;
    };
  }

  async #finish(request: Request, answer: ReturnType<Dispatch<Request>>, isGone: () => boolean) {
    const text = await answer;
    if (this.#mustTell(request)) await this.#exchange();
    for (const listener of request.listeners) listener(isGone() ? undefined : text?.length);
    return text;
  }

  get #height(): bigint {
    const { chain } = this.#context;
    try {
      return chain.header(chain.heads().latest)?.number ?? 0n;
    } catch {
      // A dispatcher must not throw. The methods meet the same damage, and report it.
      return 0n;
    }
  }

  #mustTell({ hasRead }: Request): boolean {
    return hasRead && this.#height > this.#told.height;
  }

  get #isInTouch(): boolean {
    return performance.now() - this.#told.at < this.#peers.timeoutMs;
  }

  get #isCurrent(): boolean {
    return this.#isInTouch && this.#height >= this.#floor.at(performance.now());
  }

  async #catchUp(): Promise<void> {
    if (!this.#isInTouch) await this.#exchange();
    const floor = this.#floor.at(performance.now());
    if (floor > this.#height && floor - this.#height <= MAX_GAP) await this.#waitForBlock(floor);
    if (floor > this.#height) throw busy(`this node has block ${this.#height}, and another has block ${floor}`);
  }

  #waitForBlock(height: bigint): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        clearTimeout(timer);
        unsubscribe();
        resolve();
      };
      const timer = setTimeout(end, this.#catchUpMs).unref();
      const unsubscribe = this.#context.backend.subscribe(({ type }) => {
        if (type === "head" && this.#height >= height) end();
      });
    });
  }

  /** Resolves with the replies to an exchange that begins after this call. */
  #exchange(record?: FilterRecord): Promise<readonly Message[]> {
    if (!this.#next) {
      const records = new Map<string, FilterRecord>();
      const replies = this.#running.then(async () => {
        this.#next = undefined;
        const told = { height: this.#height, at: performance.now() };
        const all = await this.#peers.broadcast({ height: told.height, filters: [...records.values()] });
        this.#told = told;
        return all;
      });
      this.#running = replies.catch(() => undefined);
      this.#next = { records, replies };
    }
    if (record && !this.#next.records.get(record.id)?.isRemoved) this.#next.records.set(record.id, record);
    return this.#next.replies;
  }

  async #reply({ filters = [], wantsAllFilters, poll }: Message): Promise<Message> {
    // Fails unless this node holds the filter.
    const changesOf = async (id: string) => this.#context.filters.changes(id);
    return {
      height: this.#height,
      filters: wantsAllFilters ? this.#table.all() : this.#table.replyTo(filters),
      changes: poll === undefined ? undefined : await changesOf(poll).catch(() => undefined),
    };
  }
}
