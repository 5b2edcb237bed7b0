/** Keeps one record of the witness for one member: reads and writes what `member.ts` and `update.ts` decide. */
import { randomBytes } from "node:crypto";
import { readFile, rm } from "node:fs/promises";
import { replaceFile } from "@coracle/base/files";
import type { MissingData } from "@coracle/base/integrity";
import { isKubeError } from "@coracle/kube";
import type { ConfigMap } from "kubernetes-types/core/v1.js";
import { systemClock } from "../clock.ts";
import { messageOf } from "../errors.ts";
import { consentAnnotation, isAbsence, type WitnessAccess } from "./access.ts";
import { checkTransition, checkWrite } from "./invariants.ts";
import { LossLog } from "./loss-log.ts";
import {
  admit,
  type Lack,
  lackOfCopy,
  type MemberState,
  mayBeOtherBranch,
  observe,
  waitsForAllVoters,
} from "./member.ts";
import { type DiskState, OTHER_HISTORY, parseRecord, type WitnessRecord } from "./record.ts";
import type { WitnessedData, WitnessOptions } from "./types.ts";
import { changeOf, isConsentUnused, isDue, recordAfter, type View } from "./update.ts";

const MAX_ATTEMPTS = 3;

type Options = Pick<WitnessOptions, "logger" | "onClosed" | "clock">;

export class RecordKeeper {
  readonly #data: WitnessedData;
  readonly #access: WitnessAccess;
  readonly #options: Options;
  readonly #clock: NonNullable<Options["clock"]>;
  readonly #lossLog: LossLog;
  #state: MemberState;
  /** The record whose block the chain has lacked. Once that has overtaken the chain, it would only seem to lag. */
  #otherBranchOf: WitnessRecord | undefined;
  /** The content of the loss file. Null before it was read. */
  #lossText: string | undefined | null = null;

  constructor(access: WitnessAccess, data: WitnessedData, options: Options) {
    this.#access = access;
    this.#data = data;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#lossLog = new LossLog(options.logger, access.name);
    this.#state = {
      phase: "closed",
      configMap: access.name,
      mayGoBack: data.mayGoBack === true,
      startedAtMs: this.#clock.now(),
      attemptedAtMs: Number.NEGATIVE_INFINITY,
      highest: 0,
    };
  }

  /** Why the last attempt to read or write failed. */
  get problem(): string | undefined {
    return this.#state.problem;
  }

  get recordId(): string | undefined {
    return this.#state.observed?.record?.id;
  }

  /** Undefined while the member may serve. */
  missing(): MissingData | undefined {
    const lack = this.#lack();
    if (!lack) return undefined;
    const { record, isOnlyCopy = false } = this.#data;
    const consent = lack.consent && `${consentAnnotation(record)}=${lack.consent}`;
    // Only a system that asks keeps such a chain from its peers. Any other may yet take theirs.
    const apart = this.#isKeptApart() && ({ reason: OTHER_HISTORY, code: "other-history" } as const);
    return { record, isOnlyCopy, ...lack, consent, ...apart };
  }

  waitsForAllVoters(): boolean {
    return waitsForAllVoters(this.#state, this.#data.read(), this.#clock.now());
  }

  mayBeOtherBranch(): boolean {
    if (!this.#lack()) return false;
    if (!mayBeOtherBranch(this.#state, this.#data.read())) return this.#isKeptApart();
    this.#otherBranchOf = this.#state.observed?.record;
    return true;
  }

  /** Call this about once a second, and never twice at a time. */
  async tick(): Promise<void> {
    if (this.#lossText === null) await this.#readLossFile();
    if (isDue(this.#state, this.#data.read(), this.#clock.now())) await this.#attempt(false);
    const missing = this.missing();
    const positions = missing ? [this.#data.read()?.position, this.#state.observed?.record?.position] : [];
    this.#lossLog.update(missing, positions, this.#clock.now());
    await this.#writeLossFile(missing);
  }

  async finish(): Promise<void> {
    if (this.#state.phase === "open" && this.problem === undefined) await this.#attempt(true);
  }

  #isKeptApart(): boolean {
    return this.#otherBranchOf !== undefined && this.#otherBranchOf.id === this.recordId;
  }

  #set(change: Partial<MemberState>, disk?: DiskState): void {
    const next = { ...this.#state, ...change };
    checkTransition(this.#state, next, disk);
    this.#state = next;
  }

  #lack(): Lack | undefined {
    const { phase, observed } = this.#state;
    // Every client's request asks, so the usual case must not read the disk's state.
    if (phase !== "closed" && observed?.record?.location === observed?.location) return undefined;
    const disk = this.#data.read();
    const ofCopy = lackOfCopy(this.#state, disk);
    if (ofCopy || phase !== "closed") return ofCopy;
    const found = admit(this.#state, disk, this.#clock.now());
    if (typeof found === "object") return found;
    this.#set({ phase: found }, disk);
    return undefined;
  }

  async #attempt(isStopping: boolean): Promise<void> {
    this.#set({ attemptedAtMs: this.#clock.now() });
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
      try {
        await this.#sync(isStopping);
        return this.#set({ problem: undefined, isAbsent: false });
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
    this.#set({ problem: reason, isAbsent: this.#state.isAbsent || isAbsence(error) });
  }

  async #sync(isStopping: boolean): Promise<void> {
    const object = await this.#access.read();
    const [key, disk, previous] = [this.#data.record, this.#data.read(), this.#state.observed];
    const { state, closedFor } = observe(this.#state, disk, {
      record: parseRecord(object.data?.[key]),
      location: object.metadata?.uid ?? "",
      consent: object.metadata?.annotations?.[consentAnnotation(key)],
    });
    this.#set(state, disk);
    if (closedFor !== undefined) this.#options.onClosed?.(closedFor);
    if (!disk || !state.observed) return;
    const view = { state, disk, observed: state.observed, previous, isStopping };
    const next = await this.#nextRecord(view);
    if (next || isConsentUnused(view)) await this.#write(object, view, next);
    this.#set({ synced: disk, ...(this.#state.phase === "open" && { highest: disk.position }) });
  }

  async #nextRecord(view: View): Promise<WitnessRecord | undefined> {
    const change = changeOf(view);
    if (!change) return undefined;
    const position = (await this.#data.settle?.(view.disk.position)) ?? view.disk.position;
    return recordAfter(view, change, { position, id: randomBytes(6).toString("hex"), nowMs: this.#clock.wallMs() });
  }

  async #write(object: ConfigMap, view: View, next: WitnessRecord | undefined): Promise<void> {
    checkWrite(view, next);
    const [key, parent] = [this.#data.record, view.observed.record];
    const annotations = { ...object.metadata?.annotations };
    if (isConsentUnused(view) || next?.id !== parent?.id) delete annotations[consentAnnotation(key)];
    const data = { ...object.data, ...(next && { [key]: JSON.stringify(next) }) };
    await this.#access.replace({ ...object, metadata: { ...object.metadata, annotations }, data });
    if (!next) return;
    if (parent && parent.id !== next.id)
      this.#options.logger.warn("a new history begins", { record: key, origin: next.origin, parent: parent.id });
    this.#set({ observed: { ...view.observed, record: next } });
  }

  /** With the note, a member that knows of a loss goes on waiting if it restarts while the API server is away. */
  async #readLossFile(): Promise<void> {
    const { lossFile } = this.#data;
    this.#lossText = lossFile === undefined ? undefined : await readFile(lossFile, "utf8").catch(() => undefined);
    this.#set({ noted: parseRecord(this.#lossText) });
  }

  async #writeLossFile(missing: MissingData | undefined): Promise<void> {
    const [{ lossFile }, { observed }] = [this.#data, this.#state];
    if (lossFile === undefined || (missing && !(missing.consent && observed))) return;
    const text = missing && JSON.stringify(observed?.record);
    if (text === this.#lossText) return;
    try {
      await (text === undefined ? rm(lossFile, { force: true }) : replaceFile(lossFile, text));
    } catch (error) {
      this.#options.logger.warn("the note of missing data could not be changed", { file: lossFile, error });
    }
    this.#lossText = text;
  }
}
