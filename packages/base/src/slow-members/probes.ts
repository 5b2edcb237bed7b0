/**
 * Runs a `LatencyMonitor` on a real disk and network. Pings are requests, which a member of an earlier version refuses,
 * where an unknown message would end its connection.
 *
 * @format all systems: `latency-probe.tmp`
 * 512 zeros. A running member syncs them to measure its disk's latency.
 * @since 0.3.0: older releases ignore it.
 */
import { constants, type FileHandle, open, rm } from "node:fs/promises";
import { join } from "node:path";
import { cpuPressure } from "../cpu-pressure.ts";
import { describeSlow, type Latencies, type Verdicts } from "./judge.ts";
import { LatencyMonitor, type MonitorPorts } from "./monitor.ts";

export const LATENCY_METHOD = "latency";
const PROBE_FILE = "latency-probe.tmp";
const PROBE_BYTES = 512;
/** Also bounds the pings that wait for a silent peer. */
const PING_TIMEOUT_MS = 10_000;

interface ProbeOptions extends Pick<MonitorPorts, "id" | "clock" | "group" | "busyWritingMs"> {
  /** A folder on the disk of the log. */
  readonly dir: string;
  readonly endpoint: {
    request(peer: string, method: string, payload: Uint8Array, options: { timeoutMs: number }): Promise<Buffer>;
  };
  readonly logger: Record<"info" | "warn", (fields: Record<string, unknown>, message: string) => void>;
  nameOf?(id: string): string | undefined;
}

export class LatencyProbes {
  readonly #options: ProbeOptions;
  readonly #monitor: LatencyMonitor;
  #file: FileHandle | undefined;
  #syncing: Promise<void> | undefined;

  constructor(options: ProbeOptions) {
    this.#options = options;
    this.#monitor = new LatencyMonitor({
      ...options,
      sync: (done) => {
        this.#syncing = this.#sync().then(done);
      },
      ping: (peer, own, done) => void this.#ping(peer, own).then(done, () => done(undefined)),
      isStarved: () => cpuPressure.isStarved,
      onVerdicts: (verdicts, before) => this.#logChanges(verdicts, before),
    });
  }

  get verdicts(): Verdicts {
    return this.#monitor.verdicts;
  }

  start(): void {
    this.#monitor.start();
  }

  /** Never rejects: the file holds nothing. */
  async stop(): Promise<void> {
    this.#monitor.stop();
    await this.#syncing;
    if (this.#file) await Promise.allSettled([this.#file.close(), rm(join(this.#options.dir, PROBE_FILE))]);
    this.#file = undefined;
  }

  /** Answers a peer's request for `LATENCY_METHOD`. */
  async answer(from: string, payload: Buffer): Promise<Uint8Array> {
    return encode(this.#monitor.answer(from, decode(payload)));
  }

  async #ping(peer: string, own: Latencies): Promise<Latencies> {
    const { endpoint } = this.#options;
    return decode(await endpoint.request(peer, LATENCY_METHOD, encode(own), { timeoutMs: PING_TIMEOUT_MS }));
  }

  /** A disk that is full or fails is not slow. The log reports that by itself. */
  async #sync(): Promise<boolean> {
    const { O_WRONLY, O_CREAT, O_DSYNC } = constants;
    try {
      this.#file ??= await open(join(this.#options.dir, PROBE_FILE), O_WRONLY | O_CREAT | O_DSYNC, 0o600);
      await this.#file.write(Buffer.alloc(PROBE_BYTES), 0, PROBE_BYTES, 0);
      return true;
    } catch {
      return false;
    }
  }

  #logChanges(verdicts: Verdicts, before: Verdicts): void {
    const { logger, nameOf } = this.#options;
    for (const [id, { state, finding }] of verdicts) {
      if ((finding === undefined) === (before.get(id)?.finding === undefined)) continue;
      const fields = { member: nameOf?.(id) ?? id };
      if (finding) logger.warn(fields, `a member ${describeSlow(finding)}`);
      else if (state === "fast") logger.info(fields, "a member is no longer slow");
    }
  }
}

const encode = (latencies: Latencies): Buffer => Buffer.from(JSON.stringify(latencies));

const isMs = (value: unknown): value is number => Number.isFinite(value) && (value as number) >= 0;

/** Throws if it is no JSON, and drops what is no duration. */
function decode(payload: Buffer): Latencies {
  const { syncMs, roundTripMs, lagMs, isLoaded, loadedSyncMs } = JSON.parse(payload.toString()) as Partial<Latencies>;
  return {
    syncMs: isMs(syncMs) ? syncMs : undefined,
    roundTripMs: Object.fromEntries(Object.entries(roundTripMs ?? {}).filter(([, ms]) => isMs(ms))),
    lagMs: isMs(lagMs) ? lagMs : 0,
    isLoaded: isLoaded === true,
    loadedSyncMs: isMs(loadedSyncMs) ? loadedSyncMs : undefined,
  };
}
