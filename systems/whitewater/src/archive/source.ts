/** A running cluster, as the backup agent reads it; see `http/log-routes.ts`. */
import { randomUUID } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { BackupError, DivergedError } from "@coracle/backup";
import type {
  BackupSource,
  BaseFacts,
  BaseTools,
  Chunks,
  ContentPart,
  LogBatch,
  Position,
  SourceMember,
} from "@coracle/backup/archive";
import type { ClosedState, MemberState } from "@coracle/backup/member";
import type { PartDigest } from "@coracle/base/integrity";
import { ifEarlierVersion, open, readResponse, requestJson, sendRequest, type Target } from "../cli/client.ts";
import { responseError } from "../cli/http-response.ts";
import { messageOf, systemCode, WhitewaterError } from "../errors.ts";
import { LOG_END_HEADER, type LogEnd, logPage } from "../http/log-messages.ts";
import { BASE_FILE } from "../install/replay.ts";
import { DIGEST_VERSION } from "../store/digest.ts";
import { FIRST_REVISION } from "../store/keyspace.ts";
import { storeText } from "../store/mass-changes.ts";
import { digestSnapshot } from "../store/snapshot-digest.ts";
import { logBatchOf } from "./log-batch.ts";
import type { Members } from "./members.ts";

const DOWNLOAD_IDLE_MS = 30_000;
const WATCH_TIMEOUT_MS = 5000;
/** The member asks the others twice, and one of them may be silent. */
const CLOSE_TIMEOUT_MS = 5000;

export class ClusterSource implements BackupSource {
  readonly #members: Members;
  readonly #scratch: string;
  /** As last described. A new cluster has the same terms and indexes, so every answer must be from this one. */
  #clusterId: string | undefined;

  constructor(members: Members, scratch: string) {
    this.#members = members;
    this.#scratch = scratch;
  }

  async describe(signal: AbortSignal): ReturnType<BackupSource["describe"]> {
    this.#clusterId = (await this.#askForEnd(signal)).clusterId;
    return { store: this.#clusterId, shards: [0] };
  }

  async logEnd(_shard: number, signal: AbortSignal): Promise<Position & Pick<LogBatch, "lineage">> {
    const [clusterId, end] = [await this.#cluster(signal), await this.#askForEnd(signal)];
    return { ...positionIn(clusterId, end), ...(end.lineage && { lineage: end.lineage }) };
  }

  /** By way of a file, so that a slow bucket does not make a member hold on to old revisions. */
  async takeBase(
    _shard: number,
    write: (name: string, content: Chunks) => Promise<void>,
    signal: AbortSignal,
    _previous?: BaseFacts,
    tools?: BaseTools,
  ): Promise<BaseFacts> {
    const clusterId = await this.#cluster(signal);
    const file = join(this.#scratch, `base-${randomUUID()}`);
    try {
      const { end, timeMs } = await this.#download(file, signal);
      const position = positionIn(clusterId, end);
      const digest = await digestSnapshot(chunksOf(file, signal));
      tools?.onSize?.((await stat(file)).size);
      await write(BASE_FILE, chunksOf(file, signal));
      return { position, timeMs, digest, summary: storeText(end), isEmpty: end.revision === FIRST_REVISION };
    } finally {
      await rm(file, { force: true });
    }
  }

  async readLog(_shard: number, after: Position, signal: AbortSignal): Promise<LogBatch> {
    const cluster = await this.#cluster(signal);
    return this.#members.ask((target) => readPage(target, "/v1/log", cluster, after), signal).catch(throwBackupError);
  }

  async digestPart(_shard: number, cursor: string | undefined, signal: AbortSignal): Promise<ContentPart | undefined> {
    const cluster = await this.#cluster(signal);
    const path = `/v1/log/digest${cursor === undefined ? "" : `?cursor=${encodeURIComponent(cursor)}`}`;
    const ask = (target: Target) =>
      requestJson<{ end: LogEnd; part: PartDigest }>(target, { path }).catch((error: unknown) => {
        if (systemCode(error) !== "not-found") throw error;
      });
    const answer = await this.#members.ask(ask, signal);
    return answer ? { ...answer.part, position: positionIn(cluster, answer.end), version: DIGEST_VERSION } : undefined;
  }

  async members(signal: AbortSignal): Promise<readonly SourceMember[]> {
    return (await this.#members.all(signal)).endpoints.map((endpoint) => this.#memberAt(endpoint));
  }

  closedState(signal: AbortSignal): Promise<ClosedState | undefined> {
    const ask = (target: Target) => requestJson<ClosedState>(target, { path: "/v1/closed" }).catch(ifEarlierVersion);
    return this.#members.ask(ask, signal);
  }

  async setClosed(reason: string | undefined, signal: AbortSignal, note?: string): Promise<void> {
    const body = JSON.stringify({ cluster: await this.#cluster(signal), reason, note });
    const request = { method: "PUT", path: "/v1/closed", body, isRepeatable: true };
    const codes: unknown[] = [];
    const ask = (target: Target) =>
      sendRequest({ ...target, timeoutMs: CLOSE_TIMEOUT_MS }, request).catch((cause: unknown) => {
        codes.push(systemCode(cause));
        if (systemCode(cause) !== "not-found") throw cause;
        const message = "A member runs an earlier version, which can't close the store. Upgrade all members.";
        throw new WhitewaterError("conflict", message, { cause });
      });
    await this.#members.ask(ask, signal).catch((error: unknown) => {
      // Members that know no closing are open.
      const areAllOlder = codes.length > 0 && codes.every((code) => code === "not-found");
      if (reason !== undefined || !areAllOlder) throw error;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#members[Symbol.dispose]();
  }

  #memberAt(endpoint: string): SourceMember {
    const target = (signal: AbortSignal) => ({
      ...this.#members.targetOf([endpoint], signal),
      timeoutMs: WATCH_TIMEOUT_MS,
    });
    const path = "/v1/log/watch";
    return {
      id: endpoint,
      shard: 0,
      poll: async (signal) => (await requestJson<{ state: MemberState }>(target(signal), { path })).state,
      readFinalLog: async (after, signal) =>
        readPage(target(signal), "/v1/log/final", await this.#cluster(signal), after).catch(throwBackupError),
      release: async (signal) => void (await sendRequest(target(signal), { method: "DELETE", path })),
    };
  }

  async #cluster(signal: AbortSignal): Promise<string> {
    return this.#clusterId ?? (await this.describe(signal)).store;
  }

  #askForEnd(signal: AbortSignal): Promise<LogEnd> {
    return this.#members.ask((target) => requestJson<LogEnd>(target, { path: "/v1/log/end" }), signal);
  }

  #download(file: string, signal: AbortSignal): Promise<{ readonly end: LogEnd; readonly timeMs: number }> {
    return this.#members.ask(async (target, endpoint) => {
      const response = await open(target, endpoint, { path: "/v1/log/base" });
      const timeMs = Date.now();
      if (response.statusCode !== 200) throw responseError(await readResponse(endpoint, response));
      await pipeline(response.setTimeout(DOWNLOAD_IDLE_MS), createWriteStream(file, { mode: 0o600 }));
      return { end: JSON.parse(String(response.headers[LOG_END_HEADER])) as LogEnd, timeMs };
    }, signal);
  }
}

async function readPage(target: Target, route: string, cluster: string, after: Position): Promise<LogBatch> {
  const path = `${route}?cluster=${cluster}&term=${after.epoch}&index=${after.index}`;
  const askedAtMs = Date.now();
  const { body } = await sendRequest(target, { path });
  return logBatchOf(after, logPage.decode(body), { askedAtMs, answeredAtMs: Date.now() });
}

function throwBackupError(cause: unknown): never {
  if (systemCode(cause) !== "log-gap") throw cause;
  const message = messageOf(cause);
  // Members have one code for both, and say in words whether they have only trimmed the entry.
  if (message.includes("is not part of this cluster's history")) throw new DivergedError(message, { cause });
  throw new BackupError("log-gap", message, { cause });
}

function positionIn(expectedId: string, { clusterId, term, index }: LogEnd): Position {
  if (clusterId === expectedId) return { epoch: term, index };
  throw new WhitewaterError("conflict", `Cluster ${clusterId} has taken the place of ${expectedId}.`);
}

/** Opens the file only once it is read, so that a reader which fails before leaves nothing open. */
async function* chunksOf(file: string, signal: AbortSignal): Chunks {
  yield* createReadStream(file, { signal });
}
