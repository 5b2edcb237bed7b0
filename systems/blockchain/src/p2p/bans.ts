/** The addresses that the operator banned, and until when. For what misbehaviour leads to, see `misbehaviour.ts`. */
import { anyOf } from "./subnet.ts";

export interface Ban {
  /** An address or a subnet, as `subnetText` writes it. */
  readonly address: string;
  readonly createdMs: number;
  readonly untilMs: number;
  readonly reason: string;
}

const MAX_BANS = 10_000;
/**
 * The reason of every manual ban. Earlier versions also banned misbehaving peers, and gave the misbehaviour as the
 * reason.
 */
const MANUAL = "manually added";

export const isManualBan = ({ reason }: Ban): boolean => reason === MANUAL;

export class BanList {
  readonly #bans = new Map<string, Ban>();
  readonly #now: () => number;
  readonly #onChanged: (bans: readonly Ban[]) => void;
  #isInSubnet: (host: string) => boolean;

  /** `onChanged` gets the bans after each manual change. */
  constructor(
    now: () => number,
    bans: readonly Ban[] = [],
    onChanged: (bans: readonly Ban[]) => void = () => undefined,
  ) {
    this.#now = now;
    this.#onChanged = onChanged;
    for (const ban of bans.slice(0, MAX_BANS)) this.#bans.set(ban.address, ban);
    this.#isInSubnet = anyOf(this.#bans.keys());
  }

  /**
   * Bans an address. An existing ban that lasts longer keeps its end. When there are too many bans, the oldest is
   * dropped.
   */
  add(address: string, durationMs: number, reason = MANUAL): void {
    const createdMs = this.#now();
    const untilMs = Math.max(createdMs + durationMs, this.#bans.get(address)?.untilMs ?? 0);
    this.#bans.delete(address);
    this.#bans.set(address, { address, createdMs, untilMs, reason });
    const [oldest] = this.#bans.keys();
    if (this.#bans.size > MAX_BANS && oldest !== undefined) this.#bans.delete(oldest);
    this.#changed();
  }

  remove(address: string): boolean {
    const isRemoved = this.#bans.delete(address);
    if (isRemoved) this.#changed();
    return isRemoved;
  }

  clear(): void {
    this.#bans.clear();
    this.#changed();
  }

  isBanned(address: string): boolean {
    const expired = [...this.#bans.values()].filter(({ untilMs }) => untilMs <= this.#now());
    for (const ban of expired) this.#bans.delete(ban.address);
    if (expired.length > 0) this.#isInSubnet = anyOf(this.#bans.keys());
    return this.#bans.has(address) || this.#isInSubnet(address);
  }

  list(): readonly Ban[] {
    return [...this.#bans.values()].filter(({ untilMs }) => untilMs > this.#now());
  }

  #changed(): void {
    this.#isInSubnet = anyOf(this.#bans.keys());
    this.#onChanged(this.list());
  }
}
