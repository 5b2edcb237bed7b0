/**
 * The peers that a node syncs from (sources). A DNS name may stand for several pods, and for others later. So names are
 * resolved again and again, and each address is a separate source.
 */
import { lookup } from "node:dns/promises";
import { joinHostPort } from "@coracle/base/address";
import { pause } from "@coracle/base/async";
import { codeOf } from "../errors.ts";
import { connectFeed, type FeedAddress, type FeedClient } from "../feed/connect.ts";
import type { FeedNetwork } from "../feed/protocol.ts";

export interface Source {
  /** For example `10.0.0.7:30305`. */
  readonly name: string;
  readonly client: FeedClient;
  /** The height that it last reported. Undefined while it is silent or sends something invalid. */
  height?: bigint | undefined;
  /** Whether its last answer had no block. */
  wasIdle?: boolean;
  /** Why its height is undefined. */
  failure?: unknown;
  /** Aborts when no name leads to this source any more. */
  readonly signal: AbortSignal;
}

export interface SourcesOptions {
  readonly addresses: readonly FeedAddress[];
  readonly network: FeedNetwork;
  /** Called for each new source. */
  readonly found: (source: Source) => void;
}

/** How often names are resolved: while all sources answer, and while one does not. */
const RESOLVE_MS = 10_000;
const RESOLVE_RETRY_MS = 1000;
const MAX_ADDRESSES = 16;

export class Sources {
  readonly #options: SourcesOptions;
  readonly #known = new Map<string, { readonly source: Source; readonly end: AbortController }>();
  /** Why a name has no address. */
  readonly #failures = new Map<FeedAddress, unknown>();

  constructor(options: SourcesOptions) {
    this.#options = options;
  }

  get all(): readonly Source[] {
    return [...this.#known.values()].map(({ source }) => source);
  }

  /**
   * Whether all sources are down. That is so if every address refuses connections and all other names have no address.
   * Otherwise this node may be cut off from them.
   */
  get areDown(): boolean {
    const failures = [...this.#failures.values(), ...this.all.map(({ failure }) => failure)];
    return failures.length > 0 && failures.every(isDown);
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const found = await Promise.all(this.#options.addresses.map((address) => this.#lookUp(address)));
      if (!signal.aborted) this.#update(new Map(found.flat().map((address) => [nameOf(address), address])));
      const allAnswer = this.#failures.size === 0 && this.all.every(({ height }) => height !== undefined);
      await pause(allAnswer ? RESOLVE_MS : RESOLVE_RETRY_MS, signal);
    }
    for (const name of [...this.#known.keys()]) await this.#remove(name);
  }

  async #lookUp(endpoint: FeedAddress): Promise<readonly FeedAddress[]> {
    try {
      const addresses = await lookup(endpoint.host, { all: true });
      this.#failures.delete(endpoint);
      return addresses.slice(0, MAX_ADDRESSES).map(({ address }) => ({ host: address, port: endpoint.port }));
    } catch (error) {
      this.#failures.set(endpoint, error);
      return [];
    }
  }

  /** Updates the sources. One that still answers is kept even if DNS no longer has it. */
  #update(addresses: ReadonlyMap<string, FeedAddress>): void {
    for (const [name, { source }] of this.#known)
      if (!addresses.has(name) && source.height === undefined) void this.#remove(name);
    for (const [name, address] of addresses) {
      if (this.#known.has(name)) continue;
      const end = new AbortController();
      const source = { name, client: connectFeed(address, this.#options.network), signal: end.signal };
      this.#known.set(name, { source, end });
      this.#options.found(source);
    }
  }

  async #remove(name: string): Promise<void> {
    const { source, end } = this.#known.get(name) ?? {};
    this.#known.delete(name);
    end?.abort();
    await source?.client.stop();
  }
}

const nameOf = ({ host, port }: FeedAddress): string => joinHostPort(host, port);

const DOWN_CODES = ["ECONNREFUSED", "ENOTFOUND", "ENODATA"];

function isDown(failure: unknown): boolean {
  for (let error = failure; error instanceof Error; error = error.cause)
    if (DOWN_CODES.includes(codeOf(error) ?? "")) return true;
  return false;
}
