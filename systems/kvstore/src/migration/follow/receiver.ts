/** Keeps a link to one primary of the source, and writes what it sends to the spool. */
import { EMPTY } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import { addressOf, type RedisAddress } from "../../redis/connection.ts";
import type { SourcePoint } from "../progress.ts";
import type { SourcePrimary } from "../source.ts";
import type { Environment, Link } from "./environment.ts";
import { CopyAnew, sourceLost } from "./failures.ts";
import { BACKLOG_OVERRUN, mayHaveLostData, whyNotResumable } from "./resume.ts";
import type { Spool, SpoolFiles } from "./spool.ts";
import { Retrier } from "./tasks.ts";

/** Each request for a dump makes the source fork. */
const MAX_DUMP_RETRY_MS = 30_000;

export class Receiver {
  /** What has arrived of the dump. */
  dumpBytes = 0;
  readonly #environment: Environment;
  readonly #retrier: Retrier;
  #node: RedisAddress;
  #link: Link | undefined;
  /** Of the primary, when the link was opened. */
  #runId = "";
  /** Whether the link is past its handshake and its dump. */
  #isStreaming = false;
  #acknowledged = 0;

  constructor(environment: Environment, node: RedisAddress) {
    this.#environment = environment;
    this.#retrier = new Retrier(environment);
    this.#node = node;
  }

  get source(): string {
    return addressOf(this.#node);
  }

  get node(): RedisAddress {
    return this.#node;
  }

  get problem(): string | undefined {
    return this.#retrier.problem;
  }

  /** Names the present primary. A former one may keep its link open for long. */
  pointTo({ node, runId = this.#runId }: SourcePrimary): void {
    if (addressOf(node) !== this.source || runId !== this.#runId) this.disconnect();
    this.#node = node;
  }

  acknowledge(offset: number): void {
    this.#acknowledged = offset;
    if (this.#isStreaming) this.#link?.acknowledge(offset);
  }

  /**
   * Resolves with the point at which the dump was taken. The link stays open for `receive`. If it is to a replica, the
   * primary takes over after a break, for which it need not fork.
   */
  fetchDump(files: SpoolFiles, replica: RedisAddress | undefined, signal: AbortSignal): Promise<SourcePoint> {
    this.#environment.onEvent({ kind: "dumping", source: addressOf(replica ?? this.#node) });
    const attempt = async (): Promise<SourcePoint> => {
      const { link, history } = await this.#connect(signal, replica);
      const { replid, offset } = await link.psync();
      await files.saveDump(this.#counting(link.dump()));
      return { runId: history.runId, replid, offset };
    };
    return this.#retrier.run(() => this.#orDisconnect(attempt), signal, MAX_DUMP_RETRY_MS);
  }

  /** `highestOffset` is that of the shard that has come furthest, maybe past the spool's end. Rejects with `CopyAnew`. */
  receive(spool: Spool, highestOffset: number, signal: AbortSignal): Promise<never> {
    // The link that brought the dump was opened with another signal.
    signal.addEventListener("abort", () => this.disconnect());
    const attempt = async (): Promise<never> => {
      const link = this.#link ?? (await this.#resume(spool, highestOffset, signal));
      this.#isStreaming = true;
      this.acknowledge(this.#acknowledged);
      for (;;) await spool.append(spool.label, await link.read(), signal);
    };
    return this.#retrier.run(() => this.#orDisconnect(attempt), signal);
  }

  disconnect(): void {
    this.#link?.[Symbol.dispose]();
    [this.#link, this.#isStreaming] = [undefined, false];
  }

  async #resume(spool: Spool, highestOffset: number, signal: AbortSignal): Promise<Link> {
    const { link, history } = await this.#connect(signal);
    if (mayHaveLostData(history, spool.label, highestOffset)) throw sourceLost(this.source, history.keys);
    const obstacle = whyNotResumable(history, spool.label, highestOffset);
    if (obstacle) throw new CopyAnew(`${this.source} ${obstacle}`);
    const { isFull, replid } = await link.psync({ replid: history.replid, offset: spool.label.offset });
    if (replid !== history.replid) throw this.#changed();
    if (isFull) throw new CopyAnew(`${this.source} ${BACKLOG_OVERRUN}`);
    this.#retrier.succeeded();
    this.#environment.onEvent({ kind: "resumed", source: this.source });
    // The shards must learn a new replication ID even if no write follows.
    await spool.append(history, EMPTY, signal);
    return link;
  }

  async #connect(signal: AbortSignal, replica?: RedisAddress) {
    const { source } = this.#environment;
    const node = this.#node;
    const history = await source.history(node, signal);
    this.#runId = history.runId;
    this.#link = await source.connect(replica ?? node, signal);
    if (addressOf(node) !== this.source) throw this.#changed();
    return { link: this.#link, history };
  }

  #changed(): KvStoreError {
    return new KvStoreError("connection", `The source failed over to ${this.source} during the handshake.`);
  }

  async #orDisconnect<T>(attempt: () => Promise<T>): Promise<T> {
    try {
      return await attempt();
    } catch (error) {
      this.disconnect();
      throw error;
    }
  }

  async *#counting(dump: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    this.dumpBytes = 0;
    for await (const chunk of dump) {
      this.dumpBytes += chunk.length;
      this.#retrier.problem = undefined;
      yield chunk;
    }
  }
}
