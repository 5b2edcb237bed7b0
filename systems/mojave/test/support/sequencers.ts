/**
 * Several sequencers in one process, with real chains, logs and elections. The Lease is in memory, and they connect
 * over loopback.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Bytes } from "@coracle/evm";
import type { PeerDirectory, ReplicatedLogOptions } from "@coracle/lease-log";
import { createElection, type Election, type LeaseAccess, type Logger, memoryLease, silentLogger } from "@coracle/pod";
import { freePort, poll } from "@coracle/testing";
import { MojaveError } from "../../src/errors.ts";
import { type FeedServer, serveFeed } from "../../src/feed/serve.ts";
import type { LeaderTask } from "../../src/leader/task.ts";
import { type Network, readNetwork } from "../../src/network/network.ts";
import { createBlockProducer } from "../../src/sequencer/block-producer.ts";
import { followLeadership, type Leadership } from "../../src/sequencer/leadership.ts";
import { guardSequencer, openSequencer, type Sequencer } from "../../src/sequencer/open.ts";

const HOST = "127.0.0.1";
const LEASE = "sequencer-leader";
/** Long enough for a busy machine. A sequencer that is killed is replaced sooner. */
export const LEASE_MS = 3000;

export interface TestSequencer extends Sequencer {
  readonly election: Election;
  readonly feedServer: FeedServer | undefined;
  readonly leadership: Leadership;
  /** Separates it from the Lease for good. */
  kill(): void;
  /** Stops it in an orderly way, like a pod that is deleted. */
  stop(): Promise<void>;
}

export interface TestSequencersOptions extends Pick<ReplicatedLogOptions, "proof" | "tls"> {
  readonly key?: Bytes;
  /** By sequencer, the port at which it serves nodes. */
  readonly feedPorts?: Readonly<Record<string, number>>;
  readonly network?: Network;
  /** Default: 50 ms, to make tests fast. The timestamps of blocks then run ahead of the real time. */
  readonly blockMs?: number;
  readonly minInSync?: number;
  readonly retainedBlocks?: number;
  readonly maxTransactionGas?: number;
  /** The leader's tasks besides the block producer. */
  readonly tasks?: (sequencer: Sequencer) => readonly LeaderTask[];
  readonly logger?: Logger;
  /** The clock by which a leader measures how long it has made no block. */
  readonly now?: () => number;
}

export class TestSequencers implements AsyncDisposable {
  readonly #lease = memoryLease(LEASE);
  readonly #members = new Map<string, TestSequencer>();
  /** The replication ports, also of those that wait for a repair. */
  readonly #ports = new Map<string, number>();
  readonly #listeners = new Set<() => void>();
  readonly #dir: string;
  readonly #network: Network;
  readonly #options: TestSequencersOptions;

  /** Ports that the others use to reach a sequencer, instead of its own port. */
  readonly reachedAt = new Map<string, number>();
  /** While this is true, nobody can read or write the Lease. */
  isApiUnavailable = false;

  private constructor(dir: string, network: Network, options: TestSequencersOptions) {
    this.#dir = dir;
    this.#network = network;
    this.#options = options;
  }

  static async create(options: TestSequencersOptions = {}): Promise<TestSequencers> {
    const dir = await mkdtemp(join(tmpdir(), "mojave-"));
    return new TestSequencers(dir, options.network ?? (await readNetwork()), options);
  }

  get members(): readonly TestSequencer[] {
    return [...this.#members.values()];
  }

  dirOf(id: string): string {
    return join(this.#dir, id);
  }

  /**
   * Starts a sequencer. Resolves once it follows or leads. If one of the same name ran before, it uses that one's disk.
   */
  start(id: string): Promise<TestSequencer> {
    const starting = this.#start(id, () => void starting.then(() => this.#stop(id)).then(() => this.start(id)));
    return starting;
  }

  async #start(id: string, restart: () => void): Promise<TestSequencer> {
    const { key, blockMs = 50, minInSync, proof, tls, tasks = () => [], logger = silentLogger, now } = this.#options;
    let sequencer: Sequencer | undefined;
    let isKilled = false;
    const election = createElection({
      access: reachable(this.#lease, () => !isKilled && !this.isApiUnavailable),
      identity: { name: id, incarnation: `${id}-${Math.random()}` },
      timing: { leaseDurationMs: LEASE_MS },
      candidacy: (record) => sequencer?.log.candidacy(record) ?? { abstain: "still starting", retryMs: 20 },
    });
    const options = {
      id,
      dir: this.dirOf(id),
      network: this.#network,
      lease: LEASE,
      election,
      peers: this.#directory(),
      host: HOST,
      replicationPort: await freePort(),
      restart,
      proof,
      tls,
      minInSync,
      retainedBlocks: this.#options.retainedBlocks,
      maxTransactionGas: this.#options.maxTransactionGas,
      fastFailover: true,
      isTemporary: true,
      forward: async (leader, raw) => {
        const found = this.#members.get(leader);
        if (!found) throw new MojaveError("unreachable", `${leader} is not there.`);
        return found.take(raw);
      },
      logger,
      timing: { bootstrapWaitMs: 200 },
    };
    const guard = await guardSequencer(options);
    this.#ports.set(id, options.replicationPort);
    for (const listener of this.#listeners) listener();
    const opened = await openSequencer(guard, options);
    const port = this.#options.feedPorts?.[id];
    const feedServer = port === undefined ? undefined : await serveFeed(opened.feed, { host: HOST, port });
    sequencer = opened;
    const leadership = followLeadership({
      sequencer: opened,
      tasks: [createBlockProducer({ sequencer: opened, blockMs }), ...tasks(opened)],
      watchdog: { election, blockMs, pollMs: blockMs, ...(now && { now }) },
      configuredKey: key,
      testCoins: this.#network.testCoins,
      logger,
    });
    const kill = () => {
      isKilled = true;
    };
    const member = { ...opened, election, leadership, feedServer, kill, stop: () => this.#stop(id) };
    this.#members.set(id, member);
    for (const listener of this.#listeners) listener();
    await election.start();
    return member;
  }

  /** Resolves with the leader once there is one and all sequencers are in sync. */
  async settled(): Promise<TestSequencer> {
    return poll(
      () => this.members.find(({ log }) => log.status().inSync.length === this.#members.size && isLeading(log)),
      Boolean,
    );
  }

  async leader(): Promise<TestSequencer> {
    return poll(() => this.members.find(({ log }) => isLeading(log)), Boolean);
  }

  /**
   * Stops a sequencer like a killed process: it hands nothing over, and data that was not on disk may be lost. A
   * sequencer of the same name can be started again.
   */
  async kill(id: string): Promise<void> {
    const member = this.#remove(id);
    member?.kill();
    await member?.log.abandon();
    await close(member);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { stop } of this.members) await stop();
    await rm(this.#dir, { recursive: true, force: true });
  }

  async #stop(id: string): Promise<void> {
    const member = this.#remove(id);
    await member?.log.stop();
    await close(member);
  }

  #remove(id: string): TestSequencer | undefined {
    const member = this.#members.get(id);
    this.#members.delete(id);
    this.#ports.delete(id);
    return member;
  }

  #directory(): PeerDirectory {
    return {
      peers: () => Array.from(this.#ports, ([id, port]) => ({ id, host: HOST, port: this.reachedAt.get(id) ?? port })),
      subscribe: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
    };
  }
}

async function close(member: TestSequencer | undefined): Promise<void> {
  await member?.feedServer?.stop();
  await member?.leadership.stop();
  await member?.close();
  await member?.election.stop();
  await member?.guard.stop();
}

const isLeading = (log: Sequencer["log"]): boolean => log.status().role === "primary";

/** Access to the Lease that fails while it can't be reached. */
function reachable(lease: LeaseAccess, isReachable: () => boolean): LeaseAccess {
  const checked =
    <A extends readonly unknown[], R>(call: (...all: A) => Promise<R>) =>
    async (...all: A): Promise<R> => {
      if (!isReachable()) throw new MojaveError("unreachable", "The Kubernetes API does not answer.");
      return call(...all);
    };
  return { ...lease, read: checked(lease.read), create: checked(lease.create), replace: checked(lease.replace) };
}
