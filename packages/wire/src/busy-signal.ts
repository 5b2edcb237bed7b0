/**
 * Tells peers that this process is busy, not dead, while long work blocks its event loop.
 *
 * The main thread writes the time of its next tick to shared memory. A worker thread (`busy-thread.ts`) sleeps until
 * then, and signals the peers only if that tick is late. It connects like any peer, to the same port and with the same
 * authentication, so whatever stops or cuts off the process silences it too. An idle process sends only pings.
 *
 * The thread does nothing else. If it sent the heartbeats or renewed the Lease, two threads would share the state on
 * which safety rests, to keep a leader that can serve nobody. If it answered probes, it would call a pod ready without
 * running its checks. It connects in advance, because a starved process can't finish a handshake before it is replaced.
 * Nor can long work be announced instead: nobody foresees a garbage collection.
 */

import { Worker } from "node:worker_threads";
import { compiledUrl } from "@coracle/base/threads";
import { WireError } from "./errors.ts";
import type { WireBusy, WireOptions, WirePeer } from "./options.ts";

const THREAD = compiledUrl("./busy-thread.js", import.meta.url);
/** Secrets come from a function, which another thread can't call. So changes are posted to it this often. */
const REFRESH_MS = 2000;

/** The thread's own id is the endpoint's with this at its end. No pod's name has a slash. */
export const BUSY_SUFFIX = "/busy";

/** Monotonic milliseconds that are the same in all threads. */
export const sharedNow = (): bigint => process.hrtime.bigint() / 1_000_000n;

export interface BusyThreadData extends Pick<WireOptions, "protocol" | "cluster" | "id" | "tls"> {
  readonly busy: WireBusy;
  readonly hasProof: boolean;
  /** One element: when the main thread's next tick is due, by `sharedNow`. */
  readonly dueAt: BigInt64Array;
}

/** What changes while the thread runs. */
export interface BusyThreadUpdate {
  readonly peers: readonly WirePeer[];
  readonly secrets: readonly string[];
  readonly isRequired: boolean;
  /**
   * Those to connect to before a tick is late. With little CPU time, the first burst of work would get a process
   * replaced before its handshakes are done, and nothing shows that while it is idle. Peers that are down are left out,
   * since it can't afford to dial them all the time.
   */
  readonly keptPeers: readonly WirePeer[];
}

export class BusySignal {
  readonly #options: WireOptions;
  readonly #data: BusyThreadData;
  readonly #isConnected: (peer: string) => boolean;
  #worker: Worker | undefined;
  #peers: readonly WirePeer[] = [];
  #lastPostedJson = "";
  #refreshedAt = 0n;

  /** Throws WireError `protocol` for options that the thread can't follow. */
  constructor(options: WireOptions, busy: WireBusy, isConnected: (peer: string) => boolean) {
    const { protocol, cluster, id, tls, proof, connect } = options;
    if (connect && !busy.connect)
      throw new WireError("protocol", "with `connect`, `busy` needs a `connect` of its own");
    if (proof && "sign" in proof) throw new WireError("protocol", "`busy` does not work with a proof by signatures");
    this.#options = options;
    this.#isConnected = isConnected;
    const dueAt = new BigInt64Array(new SharedArrayBuffer(8));
    this.#data = { protocol, cluster, id, tls, busy, hasProof: proof !== undefined, dueAt };
  }

  /** The first peer starts the thread, so a process that runs alone does not pay for it. */
  setPeers(peers: readonly WirePeer[]): void {
    this.#peers = peers.map(({ id, host, port }) => ({ id, host, port }));
    if (peers.length > 0) this.#worker ??= this.#start();
    this.update();
  }

  expectTurn(withinMs: number): void {
    const now = sharedNow();
    const dueAt = now + BigInt(Math.ceil(withinMs));
    const before = Atomics.exchange(this.#data.dueAt, 0, dueAt);
    // The thread sleeps until the former time.
    if (before - dueAt > this.#data.busy.everyMs) this.#worker?.postMessage(undefined);
    if (now - this.#refreshedAt >= REFRESH_MS) this.update();
  }

  async stop(): Promise<void> {
    await this.#worker?.terminate();
  }

  #start(): Worker {
    const resourceLimits = { maxYoungGenerationSizeMb: 1 };
    const worker = new Worker(THREAD, { workerData: this.#data, execArgv: [], resourceLimits, name: "busy signal" });
    worker.on("error", (error: Error) => this.#options.handlers.busyFailed?.(error));
    worker.unref();
    return worker;
  }

  update(): void {
    this.#refreshedAt = sharedNow();
    const proof = this.#proof();
    if (!this.#worker || !proof) return;
    const keptPeers = this.#peers.filter(({ id }) => this.#isConnected(id));
    const update: BusyThreadUpdate = { peers: this.#peers, ...proof, keptPeers };
    const text = JSON.stringify(update);
    if (text !== this.#lastPostedJson) this.#worker.postMessage(update);
    this.#lastPostedJson = text;
  }

  /** Undefined if the secrets can't be read now. The thread then keeps those that it has. */
  #proof(): Pick<BusyThreadUpdate, "secrets" | "isRequired"> | undefined {
    const { proof } = this.#options;
    if (!proof || "sign" in proof) return { secrets: [], isRequired: false };
    try {
      return { secrets: proof.secrets(), isRequired: proof.isRequired?.() ?? true };
    } catch {
      return undefined;
    }
  }
}
