/**
 * The addresses of possible peers, and which to dial next. Pure: the caller passes the time.
 *
 * Named addresses (from discovery, settings and `addnode`) are tried for ever, with a delay that grows to half a
 * minute. Gossiped ones are dropped after some failures, so that a peer can't fill the list with wrong addresses for
 * long.
 */
import type { NetClock } from "../clock.ts";
import type { Protocol } from "../wire/channel.ts";
import { SERVICES } from "../wire/types.ts";

export type AddressSource = "named" | "manual" | "gossip";

export interface KnownPeer {
  readonly host: string;
  readonly port: number;
  readonly source: AddressSource;
  /** What the node there offers, as it said itself or as others say. */
  readonly services: bigint;
  /** The protocol to dial it with. Undefined if that was not chosen manually. */
  readonly protocol: Protocol | undefined;
  readonly failures: number;
  readonly nextDialMs: number;
  /** When a handshake with this address last succeeded. */
  readonly lastSeenMs: number | undefined;
}

const MAX_GOSSIPED = 1000;
const MAX_FAILURES = 8;
const FIRST_DELAY_MS = 500;
const MAX_DELAY_MS = 30_000;

/** The service bits assumed until a node's own are known. */
const ASSUMED_SERVICES = SERVICES.network | SERVICES.witness;

export const addressKey = (host: string, port: number): string => `${host}:${port}`;

export class KnownPeers {
  readonly #entries = new Map<string, KnownPeer>();

  get size(): number {
    return this.#entries.size;
  }

  entries(): readonly KnownPeer[] {
    return [...this.#entries.values()];
  }

  /** All addresses, with the wall-clock time at which each was last seen. */
  known(clock: NetClock) {
    return this.entries().map(({ host, port, services, lastSeenMs }) => ({
      host,
      port,
      services,
      lastSeenAt: lastSeenMs === undefined ? undefined : clock.wall() - (clock.now() - lastSeenMs),
    }));
  }

  has(host: string, port: number): boolean {
    return this.#entries.has(addressKey(host, port));
  }

  isNamed(host: string, port: number): boolean {
    const source = this.#entries.get(addressKey(host, port))?.source;
    return source === "named" || source === "manual";
  }

  add(
    host: string,
    port: number,
    source: AddressSource,
    { services = ASSUMED_SERVICES, protocol }: Partial<Pick<KnownPeer, "services" | "protocol">> = {},
  ): void {
    const key = addressKey(host, port);
    const known = this.#entries.get(key);
    if (known !== undefined) {
      if (known.source === "gossip" && source !== "gossip") this.#entries.set(key, { ...known, source, protocol });
      return;
    }
    if (source === "gossip" && this.#gossiped() >= MAX_GOSSIPED) return;
    const record = { failures: 0, nextDialMs: 0, lastSeenMs: undefined };
    this.#entries.set(key, { host, port, source, services, protocol, ...record });
  }

  /** Adds an address as gossip. Returns false if it is known already, or if there are too many. */
  addNew(host: string, port: number, seenMs: number | undefined): boolean {
    if (this.has(host, port)) return false;
    this.add(host, port, "gossip");
    if (seenMs !== undefined) this.succeeded(host, port, seenMs, ASSUMED_SERVICES);
    return this.has(host, port);
  }

  remove(host: string, port: number): boolean {
    return this.#entries.delete(addressKey(host, port));
  }

  /** Replaces the addresses from discovery. Those that stay keep their failure counts and backoff. */
  setNamed(addresses: readonly { readonly host: string; readonly port: number }[]): void {
    const named = new Set(addresses.map(({ host, port }) => addressKey(host, port)));
    for (const [key, { source }] of this.#entries) if (source === "named" && !named.has(key)) this.#entries.delete(key);
    for (const { host, port } of addresses) this.add(host, port, "named");
  }

  succeeded(host: string, port: number, nowMs: number, services: bigint): void {
    this.#change(host, port, (entry) => ({ ...entry, services, failures: 0, nextDialMs: nowMs, lastSeenMs: nowMs }));
  }

  /** Delays the next attempt without counting a failure or a success. */
  postpone(host: string, port: number, untilMs: number): void {
    this.#change(host, port, (entry) => ({ ...entry, nextDialMs: untilMs }));
  }

  failed(host: string, port: number, nowMs: number): void {
    this.#change(host, port, (entry) => {
      const failures = entry.failures + 1;
      if (entry.source === "gossip" && failures >= MAX_FAILURES) return undefined;
      const delayMs = Math.min(MAX_DELAY_MS, FIRST_DELAY_MS * 2 ** Math.min(failures, 10));
      return { ...entry, failures, nextDialMs: nowMs + delayMs };
    });
  }

  /**
   * The addresses that are due and not taken: all manual ones, which need no slot, and at most `count` others. Of those,
   * named ones come first, then those with fewer failures.
   */
  due(nowMs: number, count: number, isTaken: (key: string) => boolean): readonly KnownPeer[] {
    const due = [...this.#entries]
      .filter(([key, { nextDialMs }]) => nextDialMs <= nowMs && !isTaken(key))
      .map(([, entry]) => entry)
      .sort((a, b) => rank(a) - rank(b) || a.failures - b.failures);
    const others = due.filter(({ source }) => source !== "manual").slice(0, Math.max(0, count));
    return [...due.filter(({ source }) => source === "manual"), ...others];
  }

  #gossiped(): number {
    let count = 0;
    for (const { source } of this.#entries.values()) if (source === "gossip") count++;
    return count;
  }

  #change(host: string, port: number, change: (entry: KnownPeer) => KnownPeer | undefined): void {
    const key = addressKey(host, port);
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    const next = change(entry);
    if (next === undefined) this.#entries.delete(key);
    else this.#entries.set(key, next);
  }
}

const rank = ({ source }: KnownPeer): number => (source === "gossip" ? 1 : 0);
