/**
 * A standby's open copy: the source's state machine in memory, without the clocks that would expire leases or compact.
 * An entry is applied first and stored then, so the disk never has one that the member could not open again. After an
 * error, memory may be ahead of the disk, and the copy takes no more calls.
 */
import { hash } from "node:crypto";
import { BackupError } from "@coracle/backup";
import type { Position } from "@coracle/backup/archive";
import type { InstallJob, StagedCopy, StandbyCopy } from "@coracle/backup/member";
import { isNoSpace } from "@coracle/base";
import { anySignal } from "@coracle/base/async";
import { messageOf } from "../../errors.ts";
import { storeOptionsOf } from "../../kv/memory.ts";
import { Refused } from "../../refused.ts";
import { digestSnapshot } from "../../store/snapshot-digest.ts";
import type { State } from "../../store/state.ts";
import { nextTurn } from "../../store/steps.ts";
import { createStore } from "../../store/store.ts";
import type { Store } from "../../store/types.ts";
import { applySlice, type ReplayedEntry, slicesOf } from "../replay.ts";
import { asDamage, CopyFiles, damaged, logBytesOf, readSnapshot, snapshotBytesIn, snapshotIndexIn } from "./files.ts";
import { laterReleaseError, refuseLaterEntries } from "./later-release.ts";
import { type CopyLimits, diskError, requireMemory, requireMemoryToGoOn, snapshotBytesOf, summaryOf } from "./room.ts";

/** Begins the digest of a sealed copy, and so tells it from a staged one. */
export const SEALED = "sealed-";
/** A shorter log is not worth a snapshot. */
const MIN_LOG_BYTES = 4 << 20;

export interface CopyOptions extends CopyLimits {
  readonly dir: string;
  onSealed(job: InstallJob, state: State): void;
}

export class OpenCopy implements StandbyCopy {
  position: Position = { epoch: 0, index: 0 };
  details = "";
  readonly #options: CopyOptions;
  readonly #store: Store;
  readonly #files: CopyFiles;
  readonly #closing = new AbortController();
  #snapshotBytes = 0;
  /** Of the entries since the last snapshot began. */
  #logBytes = 0;
  #compacting: Promise<void> | undefined;
  #failure: unknown;

  static async open(options: CopyOptions): Promise<OpenCopy> {
    let copy: OpenCopy | undefined;
    try {
      copy = new OpenCopy(options, await loadSnapshot(options), await CopyFiles.open(options.dir));
      await copy.#replay();
      return copy;
    } catch (error) {
      await copy?.close();
      throw asDamage(error);
    }
  }

  private constructor(options: CopyOptions, store: Store, files: CopyFiles) {
    this.#options = options;
    this.#store = store;
    this.#files = files;
  }

  async apply(batch: readonly ReplayedEntry[]): Promise<void> {
    this.#requireUsable();
    const stray = batch.find(({ index }, at) => index !== this.position.index + 1 + at);
    if (stray) throw new BackupError("refused", `Entry ${stray.index} does not follow ${this.position.index}.`);
    for (const entries of slicesOf(batch)) {
      refuseLaterEntries(entries);
      await this.#requireDisk(logBytesOf(entries));
      try {
        await this.#applyToStore(entries);
        requireMemoryToGoOn(this.#store, this.#options.memory);
        await this.#files.append(entries);
      } catch (error) {
        throw this.#fail(error);
      }
      this.#advance(entries);
    }
    if (this.#logBytes > Math.max(MIN_LOG_BYTES, this.#snapshotBytes)) void this.#compact();
  }

  /** `apply` has made its entries durable already. */
  async flush(): Promise<void> {
    this.#requireUsable();
  }

  /**
   * Members write their snapshots at different moments, so their files differ. Those are checked by their checksums, and
   * the digest is of the store, which was read from them or written to them.
   */
  async scrub(signal: AbortSignal, onBegun: () => void): Promise<string> {
    this.#requireUsable();
    const ended = anySignal([signal, this.#closing.signal]);
    const { stagedRestore: staged, closedReason } = this.#store;
    const rest = JSON.stringify([staged?.id, staged?.parts, staged?.sum, closedReason]);
    const chunks = untilAborted(this.#store.snapshot().chunks, ended);
    onBegun();
    const digest = await digestSnapshot(chunks);
    await this.#files.scrub(ended).catch((error: unknown) => {
      ended.throwIfAborted();
      throw asDamage(error);
    });
    return hash("sha256", digest + rest);
  }

  /** The disk has all that the promotion needs, so nothing is written. */
  async seal(job: InstallJob): Promise<StagedCopy> {
    this.#requireUsable();
    const { epoch, index } = this.position;
    const { revision, liveKeys, leaseCount } = this.#store;
    const digest = SEALED + [epoch, index, revision, liveKeys, leaseCount].join("-");
    const sealed = { digest, sizeBytes: snapshotBytesOf(this.#store), details: this.details };
    await this.#closeFiles();
    this.#options.onSealed(job, this.#store.handOver());
    return sealed;
  }

  /** Frees the memory, whoever still refers to this copy. */
  async close(): Promise<void> {
    await this.#closeFiles();
    if (!this.#store.isLoading) this.#store.handOver();
  }

  async #closeFiles(): Promise<void> {
    this.#closing.abort(new BackupError("unavailable", "The standby's copy is closed."));
    await this.#compacting;
    await this.#files.close();
  }

  async #replay(): Promise<void> {
    const snapshotIndex = this.#store.applied();
    this.#snapshotBytes = await snapshotBytesIn(this.#options.dir);
    for await (const batch of this.#files.entriesFrom(snapshotIndex)) {
      for (const slice of slicesOf(batch)) {
        const entries = slice.filter(({ index }) => index > snapshotIndex);
        refuseLaterEntries(entries);
        await this.#applyToStore(entries);
        requireMemory(this.#store.footprint, this.#options.memory);
        this.#advance(slice);
        await nextTurn();
      }
    }
  }

  async #applyToStore(entries: readonly ReplayedEntry[]): Promise<void> {
    await applySlice(this.#store, entries).catch((cause: unknown) => {
      if (!this.#store.stagedRestore?.isLocal) throw cause;
      throw damaged("the source has installed a backup that is not in its log", cause);
    });
  }

  #advance(entries: readonly ReplayedEntry[]): void {
    const { epoch, index } = entries.at(-1) ?? this.position;
    this.position = { epoch, index };
    this.details = summaryOf(this.#store, this.#options);
    this.#logBytes += logBytesOf(entries);
  }

  /** Leaves room for a snapshot, without which the log could never shrink, and the copy could not be promoted. */
  async #requireDisk(addedBytes: number): Promise<void> {
    const lackingBytes = async () =>
      snapshotBytesOf(this.#store) + 2 * addedBytes - this.#files.draftBytes - (await this.#options.freeBytes());
    if ((await lackingBytes()) <= 0) return;
    await this.#compacting;
    const lacking = await lackingBytes();
    const isWorthIt = this.#logBytes > Math.max(lacking, this.#snapshotBytes / 8);
    if (lacking > 0 && lacking <= 2 * addedBytes && isWorthIt) await this.#compact();
    const stillLacking = await lackingBytes();
    if (stillLacking > 0) throw diskError(stillLacking);
  }

  /** Never rejects. */
  #compact(): Promise<void> {
    if (this.#compacting) return this.#compacting;
    this.#logBytes = 0;
    this.#compacting = this.#files
      .compact(this.#store.snapshot(), this.#closing.signal)
      .then((sizeBytes) => {
        this.#snapshotBytes = sizeBytes;
      })
      // The old snapshot and the log are still whole. `Refused` says that a restore has freed the keys.
      .catch((error: unknown) => void (error instanceof Refused || isNoSpace(error) || this.#fail(error)))
      .finally(() => {
        this.#compacting = undefined;
      });
    return this.#compacting;
  }

  #fail(error: unknown): unknown {
    const isFull = isNoSpace(error) || (error instanceof Error && isNoSpace(error.cause));
    this.#failure ??= isFull ? diskError(undefined, error) : asDamage(error);
    return this.#failure;
  }

  #requireUsable(): void {
    this.#closing.signal.throwIfAborted();
    if (this.#failure) throw this.#failure;
  }
}

async function loadSnapshot({ dir, memory }: CopyOptions): Promise<Store> {
  let isLater = false;
  const onUnknown = (): void => {
    isLater = true;
  };
  const store = createStore({ ...storeOptionsOf(memory), onUnknown, onLoaded: (used) => requireMemory(used, memory) });
  const index = await snapshotIndexIn(dir, onUnknown).catch((error: unknown) => {
    throw isLater ? laterReleaseError("The copy") : error;
  });
  // Damage can look like an unknown field too. Only the checksum at the end tells them apart.
  await store.restore(index, readSnapshot(dir));
  if (isLater) throw laterReleaseError("The copy");
  return store;
}

async function* untilAborted(chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncIterable<Uint8Array> {
  try {
    for await (const chunk of chunks) {
      signal.throwIfAborted();
      yield chunk;
    }
  } catch (cause) {
    if (!(cause instanceof Refused)) throw cause;
    throw new BackupError("unavailable", `A restore has interrupted the scrub: ${messageOf(cause.toError())}.`);
  }
}
