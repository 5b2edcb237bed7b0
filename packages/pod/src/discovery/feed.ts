/** Runs a discovery source, and publishes each new set of peers to subscribers. */
import { type PodClock, systemClock } from "../clock.ts";
import { messageOf } from "../errors.ts";
import { Listeners } from "../listeners.ts";
import { silentLogger } from "../logging/logger.ts";
import type { Logger } from "../logging/types.ts";
import type { Discovery, DiscoverySource, Peer } from "./types.ts";

/** A source of peer sets. `run` reports each answer until `signal` aborts, and recovers from its own failures. */
export interface PeerSource {
  readonly kind: DiscoverySource;
  run(report: PeerReporter, signal: AbortSignal): Promise<void>;
  /**
   * Milliseconds since the source was last heard. For a source that reports nothing while all is well; without it, the
   * time since the last report is used.
   */
  silentMs?(): number;
}

export interface PeerReporter {
  /** Reports a complete set. If an id occurs several times, the last entry counts. */
  peers(peers: readonly Peer[]): void;
  /** Reports that the source can't be read; the next attempt follows after `retryInMs`. */
  failed(error: unknown, retryInMs: number): void;
}

/** Further peers are ignored: with so many, the selector must be wrong. */
const MAX_PEERS = 10_000;

export interface FeedOptions {
  readonly clock?: PodClock;
  readonly logger?: Logger;
  /** Called each time the source can't be read. */
  readonly onFailure?: (error: unknown) => void;
}

/** Turns a source into a Discovery: sorts each set of peers, and notifies subscribers if it has changed. */
export class PeerFeed implements Discovery {
  readonly source: DiscoverySource;
  readonly #source: PeerSource;
  readonly #clock: PodClock;
  readonly #logger: Logger;
  readonly #listeners: Listeners<void>;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;
  #peers: readonly Peer[] = [];
  #peersJson: string | undefined;
  #version = 0;
  #answeredAt = Number.NEGATIVE_INFINITY;
  /** The reason that was last logged, until the source answers again. */
  #failure: string | undefined;

  constructor(source: PeerSource, { clock = systemClock, logger = silentLogger, onFailure }: FeedOptions = {}) {
    this.source = source.kind;
    this.#source = source;
    this.#clock = clock;
    this.#logger = logger.child({ source: source.kind });
    this.#listeners = new Listeners(this.#logger);
    const report: PeerReporter = {
      peers: (peers) => this.#report(peers),
      failed: (error, retryInMs) => {
        if (this.#stopping.signal.aborted) return;
        this.#failed(error, retryInMs);
        onFailure?.(error);
      },
    };
    this.#running = source.run(report, this.#stopping.signal).catch((error: unknown) => {
      this.#logger.error("discovery ended", { error });
      onFailure?.(error);
    });
  }

  peers(): readonly Peer[] {
    return this.#peers;
  }

  staleMs(): number {
    return this.#source.silentMs?.() ?? this.#clock.now() - this.#answeredAt;
  }

  subscribe(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#listeners.notify();
    await this.#running;
    this.#listeners.clear();
  }

  /** A slow reader may miss intermediate sets, but always gets the latest. */
  async *[Symbol.asyncIterator](): AsyncGenerator<readonly Peer[]> {
    let yieldedVersion = 0;
    for (;;) {
      if (this.#version === yieldedVersion) await this.#nextChange();
      if (this.#stopping.signal.aborted) return;
      yieldedVersion = this.#version;
      yield this.#peers;
    }
  }

  #nextChange(): Promise<void> {
    if (this.#stopping.signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = this.#listeners.add(() => {
        cancel();
        resolve();
      });
    });
  }

  #report(peers: readonly Peer[]): void {
    if (this.#stopping.signal.aborted) return;
    this.#answeredAt = this.#clock.now();
    if (this.#failure !== undefined) this.#logger.info("discovery works again");
    this.#failure = undefined;
    const ordered = sortedById(peers);
    const text = JSON.stringify(ordered);
    if (text === this.#peersJson) return;
    this.#peersJson = text;
    if (addressesKey(ordered) !== addressesKey(this.#peers))
      this.#logger.info("peers changed", { peers: ordered.map((peer) => peer.id) });
    this.#peers = ordered;
    this.#version++;
    this.#listeners.notify();
  }

  /** Logs a failure once per outage, and for a file each new reason: somebody may be editing it. */
  #failed(error: unknown, retryInMs: number): void {
    const reason = messageOf(error);
    if (this.#failure !== undefined && (this.source !== "file" || reason === this.#failure)) return;
    this.#failure = reason;
    this.#logger.warn("discovery can't reach its source; the last peers stand", {
      reason,
      retryInMs: Math.round(retryInMs),
    });
  }
}

function sortedById(peers: readonly Peer[]): readonly Peer[] {
  const byId = new Map(peers.slice(0, MAX_PEERS).map((peer) => [peer.id, peer]));
  return [...byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1)).map(canonical);
}

/** Always writes the same keys in the same order, so that equal sets of peers have equal JSON. */
function canonical({ id, host, port, ready, terminating, labels, annotations }: Peer): Peer {
  return {
    id,
    host,
    port,
    ...(ready !== undefined && { ready }),
    ...(terminating !== undefined && { terminating }),
    ...(labels && { labels: sortedByKey(labels) }),
    ...(annotations && { annotations: sortedByKey(annotations) }),
  };
}

const sortedByKey = (texts: Readonly<Record<string, string>>): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(texts).sort(([a], [b]) => (a < b ? -1 : 1)));

/** Ids and addresses only. Other changes are not logged: readiness and labels change all the time at a start. */
const addressesKey = (peers: readonly Peer[]): string =>
  peers.map(({ id, host, port }) => `${id} ${host} ${port}`).join();
