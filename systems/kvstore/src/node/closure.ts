/**
 * Keeps whether this member's shard is closed (../server/closure.ts). Of these three, the first that says anything counts:
 *
 * 1. The agent's order to close, until the Lease has it. So a store closes also while the Kubernetes API is away.
 * 2. The Lease, which only the primary can write. Whoever follows it finds the shard closed.
 * 3. A file with what the Lease said last: for a process that has not read it yet, and for a Lease that was deleted.
 *
 * The last two name the data that they mean. So the same members are open once they have installed other data.
 *
 * @format kvstore: `closed.json`, and the Lease's annotation `coracle.dev/closed`
 * JSON that says why the store serves no clients after its standby was promoted.
 * @since 0.4.0: older releases ignore both, and serve clients.
 * @since 0.5.0: both may contain the backup agent's `note`, which release 0.4.0 drops.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import { replaceFile } from "@coracle/base/files";
import { inSyncOf, type MemberLog } from "@coracle/lease-log";
import { KvStoreError, messageOf } from "../errors.ts";
import type { Closure } from "../server/backend.ts";
import type { ReplicaOptions } from "./replica-options.ts";

export const CLOSED_ANNOTATION = "coracle.dev/closed";
const FILE = "closed.json";
/** The agent repeats its order. One that has not reached the Lease must not outlast a reopening that this member missed. */
const ORDER_MS = 60_000;

/** Without a reason, the shard was opened again. */
interface Mark {
  readonly dataId?: string | undefined;
  readonly reason?: string | undefined;
  readonly note?: string | undefined;
}

type Options = Pick<ReplicaOptions, "arbiter" | "logger"> & { readonly settings: { readonly dataDir: string } };
type Log = Pick<MemberLog, "propose" | "readBarrier" | "isReplaying" | "status" | "canRead" | "dataId">;

function markIn(text: string | undefined): Mark {
  try {
    return { ...JSON.parse(text ?? "{}") };
  } catch {
    return {};
  }
}

export class LeaseClosure implements Closure {
  refusal: KvStoreError | undefined;
  onClosed: Closure["onClosed"];
  readonly log: Closure["log"];
  readonly #options: Options;
  readonly #log: Log;
  readonly #serially = createSerialQueue();
  readonly #unsubscribe: () => void;
  #ordered: { readonly reason: string; readonly timer: NodeJS.Timeout } | undefined;
  /** The Lease's last mark, and the one in the file. */
  #known: string | undefined;
  #stored: string | undefined;
  #isAnnotating = false;
  /** Those under way. The log's status lacks them until they are appended. */
  #proposals = 0;
  readonly #onSettled = (): void => void this.#proposals--;

  static async open(options: Options, log: Log): Promise<LeaseClosure> {
    const stored = await readFile(join(options.settings.dataDir, FILE), "utf8").catch(() => undefined);
    return new LeaseClosure(options, log, stored);
  }

  private constructor(options: Options, log: Log, stored: string | undefined) {
    this.#options = options;
    this.#log = log;
    [this.#known, this.#stored] = [stored, stored];
    this.log = {
      propose: (command, how) => {
        if (this.refusal) return Promise.reject(this.refusal);
        const proposal = log.propose(command, how);
        this.#proposals++;
        proposal.then(this.#onSettled, this.#onSettled);
        return proposal;
      },
      readBarrier: () => (this.refusal ? Promise.reject(this.refusal) : log.readBarrier()),
      isReplaying: () => log.isReplaying(),
    };
    this.#update();
    this.#unsubscribe = options.arbiter.subscribe(() => this.#update());
  }

  get state(): Closure["state"] {
    return { reason: this.#ordered?.reason ?? this.#markIn(this.#known).reason, note: this.#markIn(this.#known).note };
  }

  order(reason: string | undefined, note = this.state.note): boolean {
    this.#forgetOrder();
    const expire = (): void => {
      this.#forgetOrder();
      this.#update();
    };
    if (reason !== undefined) this.#ordered = { reason, timer: setTimeout(expire, ORDER_MS).unref() };
    this.#update();
    // A client may have begun to block since the last time.
    if (this.refusal) this.onClosed?.(this.refusal);
    if (!this.#log.canRead()) return false;
    const isWanted = (mark: Mark) => mark.reason === reason && mark.note === note;
    const isInLease = isWanted(this.#markIn(this.#inLease)) && isWanted(this.#markIn(this.#known));
    if (!isInLease) void this.#annotate({ dataId: this.#dataId, reason, note });
    return isInLease && this.#stored === this.#known && (reason === undefined || this.#isDrained);
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    this.#forgetOrder();
    await this.#serially(async () => {});
  }

  get #inLease(): string | undefined {
    return this.#options.arbiter.observed?.annotations[CLOSED_ANNOTATION];
  }

  get #dataId(): string | undefined {
    return this.#log.dataId ?? inSyncOf(this.#options.arbiter.observed?.annotations)?.dataId;
  }

  #markIn(text: string | undefined): Mark {
    const mark = markIn(text);
    return mark.dataId === this.#dataId ? mark : {};
  }

  /** Whether the log ends for good. In async mode, a failover would lose what the replicas lack. */
  get #isDrained(): boolean {
    const { last, applied, inSync, replicas } = this.#log.status();
    const isLevel = replicas.every(({ id, durableIndex }) => !inSync.includes(id) || durableIndex >= last.index);
    return this.#proposals === 0 && applied.index >= last.index && isLevel;
  }

  #forgetOrder(): void {
    clearTimeout(this.#ordered?.timer);
    this.#ordered = undefined;
  }

  #update(): void {
    const isOwn = (text: string | undefined): boolean => this.#markIn(text).dataId !== undefined;
    // Old disks may come back under the Lease of a later store, whose mark says nothing about them.
    if (isOwn(this.#inLease) || !isOwn(this.#known)) this.#known = this.#inLease ?? this.#known;
    if (this.#known !== this.#stored) void this.#serially(() => this.#store());
    const marked = this.#markIn(this.#known).reason;
    if (marked === this.#ordered?.reason) this.#forgetOrder();
    const reason = this.#ordered?.reason ?? marked;
    const message = reason === undefined ? undefined : `CLOSED this store is closed: ${reason}`;
    if (message === this.refusal?.message) return;
    this.refusal = message === undefined ? undefined : new KvStoreError("store-closed", message);
    if (this.refusal) {
      this.#options.logger.warn("the store is closed", { reason });
      this.onClosed?.(this.refusal);
    } else this.#options.logger.info("the store is open again");
  }

  /** The Lease is enough, so a full disk holds nothing up. */
  async #store(): Promise<void> {
    const { settings, logger } = this.#options;
    const text = this.#known;
    if (text === undefined || text === this.#stored) return;
    await replaceFile(join(settings.dataDir, FILE), text).catch((error: unknown) =>
      logger.warn("could not note on the disk whether the store is closed", { reason: messageOf(error) }),
    );
    this.#stored = text;
  }

  /** After a failure, the agent's next order tries again. */
  async #annotate(mark: Mark): Promise<void> {
    const { arbiter, logger } = this.#options;
    if (this.#isAnnotating) return;
    this.#isAnnotating = true;
    await arbiter
      .annotate(() => ({ [CLOSED_ANNOTATION]: JSON.stringify(mark) }))
      .catch((error: unknown) => logger.debug("the Lease was not changed", { reason: messageOf(error) }));
    this.#isAnnotating = false;
  }
}
