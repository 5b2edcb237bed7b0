/**
 * Keeps one record of the witness for one member: holds the member back while its disk lacks what the record names,
 * and afterwards records how far it comes.
 *
 * 1. A member that waits makes no progress by itself. So whatever its position gains has come from a peer that serves.
 * 2. A member that has passed the comparison stays open. From then on, lagging behind the record is normal.
 * 3. Only a member that has passed it writes, or one that has an operator's consent.
 * 4. While the API server is away, a disk with data serves after `MAX_WAIT_MS`, and is compared later. An empty one
 *    waits for the API server or for a peer's data, because it would begin a second store.
 */
import { randomBytes } from "node:crypto";
import { readFile, rm } from "node:fs/promises";
import { replaceFile } from "@coracle/base/files";
import type { MissingData } from "@coracle/base/integrity";
import { isKubeError } from "@coracle/kube";
import type { ConfigMap } from "kubernetes-types/core/v1.js";
import { systemClock } from "../clock.ts";
import { messageOf } from "../errors.ts";
import { consentAnnotation, isAbsence, type WitnessAccess } from "./access.ts";
import { LossLog } from "./loss-log.ts";
import {
  beginHistory,
  type DiskState,
  decide,
  type HistoryOrigin,
  hasNothing,
  parseRecord,
  type WitnessRecord,
} from "./record.ts";
import type { WitnessedData, WitnessOptions } from "./types.ts";

/** How long a disk with data waits for an API server that is away. */
const MAX_WAIT_MS = 10_000;
/** How often a member that serves looks at the record. Disks that are old by less than about this are not noticed. */
const INTERVAL_MS = 10_000;
const MAX_ATTEMPTS = 3;

type Options = Pick<WitnessOptions, "logger" | "onClosed" | "clock">;
type Lack = Pick<MissingData, "reason" | "consent">;

export class RecordKeeper {
  readonly data: WitnessedData;
  /** Why the last attempt to read or write failed. */
  problem: string | undefined;
  readonly #access: WitnessAccess;
  readonly #options: Options;
  readonly #clock: NonNullable<Options["clock"]>;
  readonly #startedAt: number;
  readonly #lossLog: LossLog;
  /** `unchecked`: it serves, but has not been compared. */
  #state: "closed" | "unchecked" | "open" = "closed";
  /** The last record seen, and the uid of its object. */
  #known: { readonly record: WitnessRecord | undefined; readonly location: string } | undefined;
  #isAbsent = false;
  #syncedAt = Number.NEGATIVE_INFINITY;
  /** The disk at the last attempt that succeeded or found no witness. */
  #synced: DiskState | undefined;
  /** The highest position of this disk that the record may have. */
  #highest = 0;
  #seenConsent: string | undefined;
  /** The content of the loss file. Null before it was read. */
  #noted: string | undefined | null = null;

  constructor(access: WitnessAccess, data: WitnessedData, options: Options) {
    this.#access = access;
    this.data = data;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#startedAt = this.#clock.now();
    this.#lossLog = new LossLog(options.logger, access.name);
  }

  /** Undefined once the member may serve. */
  missing(): MissingData | undefined {
    if (this.#state !== "closed") return undefined;
    const found = this.#compare(this.data.read());
    if (found === "open" || found === "unchecked") {
      this.#state = found;
      return undefined;
    }
    return { record: this.data.record, isOnlyCopy: this.data.isOnlyCopy === true, ...found };
  }

  /** Call this about once a second, and never twice at a time. */
  async tick(): Promise<void> {
    if (this.#noted === null) await this.#readLossFile();
    if (this.#isDue()) await this.#attempt(() => this.#sync());
    const missing = this.missing();
    const positions = missing ? [this.data.read()?.position, this.#known?.record?.position] : [];
    this.#lossLog.update(missing, positions, this.#clock.now());
    await this.#writeLossFile(missing);
  }

  /** Begins no history: the object may by now be that of the next installation. */
  async finish(): Promise<void> {
    if (this.#state === "open" && this.problem === undefined) await this.#attempt(() => this.#sync(true));
  }

  #compare(disk: DiskState | undefined): "open" | "unchecked" | Lack {
    if (this.#known) return this.#lackOf(disk, this.#known.record, this.#known.location) ?? "open";
    if (this.#isAbsent) return "unchecked";
    const reason = `it has not read the ConfigMap ${this.#access.name} yet`;
    if (this.problem === undefined) return { reason };
    const noted = parseRecord(this.#noted ?? undefined);
    if (noted) return this.#lackOf(disk, noted, noted.location) ?? "unchecked";
    const hasData = disk !== undefined && !(disk.isEmpty ?? hasNothing(disk));
    if (hasData && this.#clock.now() - this.#startedAt >= MAX_WAIT_MS) return "unchecked";
    return { reason: `${reason}, which says whether its disk lacks data: ${this.problem}` };
  }

  #lackOf(disk: DiskState | undefined, record: WitnessRecord | undefined, location: string): Lack | undefined {
    if (!record) return undefined;
    if (!disk) return { reason: "its data is not open yet" };
    const decision = decide(disk, record, location);
    if (decision.kind !== "wait") return undefined;
    if (disk.isCatchingUp) return { reason: `it is still catching up, and must reach position ${record.position}` };
    return { reason: decision.reason, consent: `${consentAnnotation(this.data.record)}=${record.id}` };
  }

  /** What must not wait for the interval: the first data, a new wallet, a restore, a step back. */
  #isDue(): boolean {
    if (this.#state === "closed" || this.#clock.now() - this.#syncedAt >= INTERVAL_MS) return true;
    const [disk, before] = [this.data.read(), this.#synced];
    if (!disk || this.#state !== "open" || this.problem !== undefined) return false;
    const isFirstData = disk.position > 0 && !this.#known?.record?.position;
    const isOther = disk.store !== before?.store || String(disk.holds) !== String(before.holds);
    const decision = this.#known && decide(disk, this.#known.record, this.#known.location);
    const isRestore = decision?.kind === "begin" && decision.origin === "restore";
    return isFirstData || isOther || isRestore || this.#hasGoneBack(disk);
  }

  #hasGoneBack({ position }: DiskState): boolean {
    return this.data.mayGoBack === true && position < this.#highest;
  }

  async #attempt(sync: () => Promise<void>): Promise<void> {
    this.#syncedAt = this.#clock.now();
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
      try {
        await sync();
        this.problem = undefined;
        return;
      } catch (error) {
        if (!isKubeError(error, "conflict")) return this.#onFailure(error);
      }
    }
  }

  #onFailure(error: unknown): void {
    const reason = messageOf(error);
    if (this.problem === undefined)
      this.#options.logger.warn("the witness can't be used, so a loss of all disks may go unnoticed", {
        configMap: this.#access.name,
        reason,
      });
    this.problem = reason;
    this.#isAbsent ||= isAbsence(error);
  }

  async #sync(isLast = false): Promise<void> {
    const object = await this.#access.read();
    const location = object.metadata?.uid ?? "";
    const found = parseRecord(object.data?.[this.data.record]);
    const before = this.#known?.record;
    const disk = this.data.read();
    // A record that vanishes does not let a member go that knows of a loss.
    const record = found ?? (this.#state === "closed" ? before : undefined);
    this.#known = { record, location };
    if (!disk) return;
    if (this.#state === "unchecked") this.#checkLate(disk, before);
    const consent = object.metadata?.annotations?.[consentAnnotation(this.data.record)];
    const next = await this.#nextRecord(disk, { before, consent, isLast });
    // Left in place, a consent that nobody has used would accept some later loss.
    const isUnused = this.#state === "open" && consent !== undefined && consent === this.#seenConsent;
    this.#seenConsent = consent;
    if (next || isUnused) await this.#write(object, next, isUnused || next?.id !== record?.id);
    this.#synced = disk;
    if (this.#state === "open") this.#highest = disk.position;
  }

  /** A member that only lags reaches, within an interval, the record that it has read before. */
  #checkLate(disk: DiskState, before: WitnessRecord | undefined): void {
    const { record, location = "" } = this.#known ?? {};
    const [now, earlier] = [decide(disk, record, location), before && decide(disk, before, location)];
    if (now.kind !== "wait" || (earlier && earlier.kind !== "wait")) this.#state = "open";
    else if (earlier) {
      this.#state = "closed";
      this.#options.onClosed?.(now.reason);
    }
  }

  /** Undefined if the record stays as it is. */
  async #nextRecord(
    disk: DiskState,
    { before, consent, isLast }: { before: WitnessRecord | undefined; consent: string | undefined; isLast: boolean },
  ): Promise<WitnessRecord | undefined> {
    const { record, location = "" } = this.#known ?? {};
    const settled = async (): Promise<number> => (await this.data.settle?.(disk.position)) ?? disk.position;
    const begin = async (origin: HistoryOrigin): Promise<WitnessRecord> => {
      const history = { id: randomBytes(6).toString("hex"), origin, location, nowMs: this.#clock.wallMs() };
      return beginHistory({ ...disk, position: await settled() }, record, history);
    };
    const kept = record?.holds.filter((name) => !disk.released?.includes(name)) ?? [];
    if (record && this.#state === "open" && kept.length < record.holds.length)
      return { ...record, holds: [...new Set([...kept, ...(disk.holds ?? [])])] };
    const decision = decide(disk, record, location);
    if (decision.kind === "begin" || !record)
      return isLast ? undefined : begin(decision.kind === "begin" ? decision.origin : "first-start");
    if (decision.kind === "wait") {
      if (this.#state === "closed")
        return consent === record.id && !disk.isCatchingUp ? begin("accepted-loss") : undefined;
      const goesBack = disk.store === record.store && record.id === before?.id && this.#hasGoneBack(disk);
      return goesBack ? { ...record, position: await settled() } : undefined;
    }
    const { holds = [] } = disk;
    const holdsMore = holds.some((name) => !record.holds.includes(name));
    // If the position has moved since the last look, another member keeps it up to date.
    const isKeptByOther = !isLast && before !== undefined && record.position > before.position;
    if (!holdsMore && (isKeptByOther || disk.position === record.position)) return undefined;
    const position = Math.max(record.position, await settled());
    return holdsMore || position > record.position ? { ...record, position, holds } : undefined;
  }

  async #write(object: ConfigMap, next: WitnessRecord | undefined, removesConsent: boolean): Promise<void> {
    const key = this.data.record;
    const annotations = { ...object.metadata?.annotations };
    if (removesConsent) delete annotations[consentAnnotation(key)];
    const data = { ...object.data, ...(next && { [key]: JSON.stringify(next) }) };
    await this.#access.replace({ ...object, metadata: { ...object.metadata, annotations }, data });
    if (!next) return;
    const parent = this.#known?.record;
    if (parent && parent.id !== next.id)
      this.#options.logger.warn("a new history begins", { record: key, origin: next.origin, parent: parent.id });
    this.#known = { record: next, location: next.location };
  }

  /** With the note, a member that knows of a loss goes on waiting if it restarts while the API server is away. */
  async #readLossFile(): Promise<void> {
    const { lossFile } = this.data;
    this.#noted = lossFile === undefined ? undefined : await readFile(lossFile, "utf8").catch(() => undefined);
  }

  async #writeLossFile(missing: MissingData | undefined): Promise<void> {
    const { lossFile } = this.data;
    if (lossFile === undefined || (missing && !(missing.consent && this.#known))) return;
    const text = missing && JSON.stringify(this.#known?.record);
    if (text === this.#noted) return;
    try {
      await (text === undefined ? rm(lossFile, { force: true }) : replaceFile(lossFile, text));
    } catch (error) {
      this.#options.logger.warn("the note of missing data could not be changed", { file: lossFile, error });
    }
    this.#noted = text;
  }
}
