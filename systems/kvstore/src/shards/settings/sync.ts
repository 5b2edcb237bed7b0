/**
 * Keeps the shards' settings (entry.ts) the same. It runs on each primary, and all I/O is injected, so the simulator
 * runs the same code.
 *
 * A command commits its change in its own shard, and `spread` pushes it to the others before the client is answered.
 * Whatever that misses, `tick` pulls later (anti-entropy). Of two concurrent changes of one name, the loser meets the
 * winner at the winner's shard at the latest. So it is never confirmed, and its command can run again.
 *
 * In Redis, CONFIG values and users belong to one process. But pods and shards come and go, so here every shard's log
 * has them. No shard decides for all: nobody could revoke a user while it is down, and its loss would take the settings
 * along. Nor is a change refused while a shard is down, or a leaked password would stay valid on all the others.
 */
import {
  ABSENT,
  areInConflict,
  conflictsAmong,
  type Entries,
  type Entry,
  type Item,
  idOf,
  includes,
  missingEntries,
  replaces,
  type SettingName,
  spareTombstones,
  type Version,
} from "./entry.ts";

export interface Index {
  readonly digest: string;
  readonly entries: Entries;
}

/** A shard's committed settings, as its primary serves them. Every method may reject. */
export interface SettingsCopy {
  /** May resolve with one of `known` that has the same digest. */
  index(known: readonly Index[]): Promise<Index>;
  /** The first of these, at least one. */
  read(names: readonly SettingName[]): Promise<readonly Item[]>;
  /** Commits those that replace the shard's own. Resolves with what it then holds of each. */
  merge(items: readonly Item[]): Promise<readonly Version[]>;
}

export interface Peer {
  readonly shard: number;
  /** Also true while that is not known. */
  readonly hasSlots: boolean;
  readonly isReachable: boolean;
  /** Whether, when it was last heard, some of its members ran a version whose shards keep their settings apart. */
  readonly isOlder: boolean;
}

const isReady = ({ isReachable, isOlder }: Peer): boolean => isReachable && !isOlder;

export interface SyncPorts {
  readonly own: SettingsCopy & { forget(tombstones: readonly Entry[]): Promise<unknown> };
  /** The other shards that have slots or a primary. */
  peers(): readonly Peer[];
  copyOf(shard: number): SettingsCopy;
  /** Monotonic, in milliseconds. */
  now(): number;
  pause(ms: number): Promise<unknown>;
}

export interface SpreadOutcome {
  /** The shards that have not confirmed the change. They pull it when they can. */
  readonly behind: readonly number[];
  /** Whether a concurrent change has won. */
  readonly isOverruled: boolean;
}

export const RETRY_MS = 100;
/** Long enough for a failover. */
export const CONFIRM_MS = 4000;
const PULL_EVERY_MS = 1000;
const STALE_AFTER_MS = 3 * PULL_EVERY_MS;
const MAX_BATCH_ITEMS = 256;
const MAX_BATCH_BYTES = 256 * 1024;

/** The first items that fit into one message and log entry, at least one. */
export function firstBatch(items: Iterable<Item>): readonly Item[] {
  const batch: Item[] = [];
  let sizeBytes = 0;
  for (const item of items) {
    sizeBytes += item.name.length + (item.text?.length ?? 0);
    if (batch.length === MAX_BATCH_ITEMS || (batch.length > 0 && sizeBytes > MAX_BATCH_BYTES)) break;
    batch.push(item);
  }
  return batch;
}

interface Pulled {
  readonly index: Index;
  readonly at: number;
  /** Whether the shard had slots. Its first ones bring the unstamped users, so they outdate the index. */
  readonly hasSlots: boolean;
  /** What was compared. While it stays the same, there is nothing to fetch. */
  readonly inputs: string;
}

export class SettingsSync {
  readonly #ports: SyncPorts;
  readonly #pulled = new Map<number, Pulled>();
  readonly #pulling = new Map<number, Promise<void>>();
  readonly #retries = new Map<number, { readonly at: number; readonly delayMs: number }>();
  #own: Index | undefined;
  #conflicts = { inputs: "", names: [] as readonly SettingName[] };
  #sweptAt = Number.NEGATIVE_INFINITY;

  constructor(ports: SyncPorts) {
    this.#ports = ports;
  }

  /** Call this every `RETRY_MS`. */
  tick(): void {
    const now = this.#ports.now();
    for (const peer of this.#peersDue(PULL_EVERY_MS))
      if (now >= (this.#retries.get(peer.shard)?.at ?? now)) void this.#pull(peer);
    if (now - this.#sweptAt < STALE_AFTER_MS) return;
    this.#sweptAt = now;
    // The next sweep tries again.
    this.#sweep().catch(() => {});
  }

  /** Pulls from the reachable shards that were not asked for so long, so that a command sees what it has missed. */
  async catchUp(maxAgeMs = STALE_AFTER_MS): Promise<void> {
    await Promise.all(this.#peersDue(maxAgeMs).map((peer) => this.#pull(peer)));
  }

  /** Whether this primary has pulled from a shard that has slots, and so has every confirmed change. */
  get isInformed(): boolean {
    const owners = this.#owners;
    return owners.length === 0 || owners.some(({ shard, isOlder }) => isOlder || this.#pulled.has(shard));
  }

  get hasPeers(): boolean {
    return this.#ports.peers().length > 0;
  }

  get isUpgrading(): boolean {
    return this.#owners.some(({ isOlder }) => isOlder);
  }

  /** Whether other shards may have another text than `own`, which an edit here must not overwrite. */
  mayConflict(own: Entry): boolean {
    if (own.stamp) return false;
    const known = this.#indexesOf(this.#owners);
    if (this.isUpgrading || (own.hash !== ABSENT && known.length < this.#owners.length)) return true;
    return areInConflict([own, ...known.map(({ entries }) => entries.get(idOf(own)))]);
  }

  /** The names in which this shard and those with slots differ until the operator decides. */
  conflicts(): readonly SettingName[] {
    const indexes = this.#own ? [this.#own, ...this.#indexesOf(this.#owners)] : [];
    const inputs = indexes.map(({ digest }) => digest).join();
    if (inputs !== this.#conflicts.inputs)
      this.#conflicts = { inputs, names: conflictsAmong(indexes.map(({ entries }) => entries)) };
    return this.#conflicts.names;
  }

  /** Those of `conflicts` whose text here would be lost if only the first `shardCount` shards were left. */
  lostWithout(shardCount: number): readonly SettingName[] {
    const staying = this.#indexesOf(this.#owners.filter(({ shard }) => shard < shardCount));
    return this.conflicts().filter((name) => {
      const hash = this.#own?.entries.get(idOf(name))?.hash;
      return hash && !staying.some(({ entries }) => entries.get(idOf(name))?.hash === hash);
    });
  }

  /** Pushes committed changes to all other shards. If they are overruled, it fetches the winners. Never rejects. */
  async spread(items: readonly Item[]): Promise<SpreadOutcome> {
    // An older shard that has fallen silent may have been upgraded since.
    const peers = this.#ports.peers().filter(({ isOlder, isReachable }) => !(isOlder && isReachable));
    const results = await Promise.all(peers.map(({ shard }) => this.#pushUntilConfirmed(shard, items)));
    const behind = peers.filter((_, i) => results[i] === "behind").map(({ shard }) => shard);
    return { behind, isOverruled: results.includes("overruled") };
  }

  async #pushUntilConfirmed(shard: number, items: readonly Item[]) {
    const { now, pause, peers, copyOf } = this.#ports;
    for (const deadline = now() + CONFIRM_MS; ; await pause(RETRY_MS)) {
      const result = await this.#push(copyOf(shard), items).catch(() => "behind" as const);
      if (result !== "behind") return result;
      const peer = peers().find((other) => other.shard === shard);
      // A shard without slots may have been removed. It pulls before it gets any.
      if (!peer?.hasSlots) return "confirmed";
      if (!isReady(peer) || now() >= deadline) return result;
    }
  }

  async #push(copy: SettingsCopy, items: readonly Item[]) {
    const winners: Version[] = [];
    for (let rest = items; rest.length > 0;) {
      const batch = firstBatch(rest);
      const held = await copy.merge(batch);
      if (batch.some((item, i) => replaces(item, held[i]))) return "behind";
      winners.push(...held.filter((version, i) => !includes(version, batch[i] as Item)));
      rest = rest.slice(batch.length);
    }
    await this.#fetch(copy, winners);
    return winners.length > 0 ? "overruled" : "confirmed";
  }

  #pull(peer: Peer): Promise<void> {
    const { shard } = peer;
    const backOff = (): void => {
      const delayMs = Math.min(2 * (this.#retries.get(shard)?.delayMs ?? RETRY_MS / 2), PULL_EVERY_MS);
      this.#retries.set(shard, { at: this.#ports.now() + delayMs, delayMs });
    };
    const pulling =
      this.#pulling.get(shard) ??
      this.#compareWith(peer)
        .then(() => void this.#retries.delete(shard), backOff)
        .finally(() => this.#pulling.delete(shard));
    this.#pulling.set(shard, pulling);
    return pulling;
  }

  async #compareWith({ shard, hasSlots }: Peer): Promise<void> {
    const [copy, last, at] = [this.#ports.copyOf(shard), this.#pulled.get(shard), this.#ports.now()];
    const own = await this.#ports.own.index([]);
    const index = await copy.index(last ? [own, last.index] : [own]);
    const inputs = `${own.digest} ${index.digest} ${hasSlots}`;
    const isNews = index.digest !== own.digest && inputs !== last?.inputs;
    if (isNews) await this.#fetch(copy, missingEntries(own.entries, index.entries, hasSlots));
    this.#own = isNews ? await this.#ports.own.index([]) : own;
    this.#pulled.set(shard, { index, at, hasSlots, inputs });
  }

  async #fetch(copy: SettingsCopy, names: readonly SettingName[]): Promise<void> {
    for (let done = 0; done < names.length;) {
      const items = await copy.read(names.slice(done, done + MAX_BATCH_ITEMS));
      await this.#ports.own.merge(items);
      done += Math.max(1, items.length);
    }
  }

  async #sweep(): Promise<void> {
    const peers = this.#ports.peers();
    if (peers.some(({ shard }) => this.#ageOf(shard) >= STALE_AFTER_MS)) return;
    const others = this.#indexesOf(peers).map(({ entries }) => entries);
    const spare = spareTombstones((await this.#ports.own.index([])).entries, others);
    if (spare.length > 0) await this.#ports.own.forget(spare.slice(-MAX_BATCH_ITEMS));
  }

  get #owners(): readonly Peer[] {
    return this.#ports.peers().filter(({ hasSlots }) => hasSlots);
  }

  #indexesOf(peers: readonly Peer[]): readonly Index[] {
    return peers.flatMap(({ shard }) => this.#pulled.get(shard)?.index ?? []);
  }

  #peersDue(ageMs: number): readonly Peer[] {
    const isDue = ({ shard, hasSlots }: Peer): boolean =>
      this.#ageOf(shard) >= ageMs || this.#pulled.get(shard)?.hasSlots !== hasSlots;
    return this.#ports.peers().filter((peer) => isReady(peer) && isDue(peer));
  }

  #ageOf(shard: number): number {
    return this.#ports.now() - (this.#pulled.get(shard)?.at ?? Number.NEGATIVE_INFINITY);
  }
}
