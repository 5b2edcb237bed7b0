/** A running cluster, as the backup agent reads it; see `http/log-routes.ts`. */
import { randomUUID } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { BackupError } from "@coracle/backup";
import type { BackupSource, BaseFacts, Chunks, LogBatch, Position } from "@coracle/backup/archive";
import { open, readResponse, requestJson, sendRequest } from "../cli/client.ts";
import { responseError } from "../cli/http-response.ts";
import { messageOf, systemCode, WhitewaterError } from "../errors.ts";
import { LOG_END_HEADER, type LogEnd, logPage } from "../http/log-messages.ts";
import { FIRST_REVISION } from "../store/keyspace.ts";
import { keysText } from "../store/mass-changes.ts";
import { logBatchOf } from "./log-batch.ts";
import type { Members } from "./members.ts";
import { digestSnapshot } from "./snapshot-digest.ts";

/** The only file of a base backup. */
export const BASE_FILE = "snapshot";
const DOWNLOAD_IDLE_MS = 30_000;

export const storeText = ({ keys, revision }: Pick<LogEnd, "keys" | "revision">): string =>
  `${keysText(keys)} as of revision ${revision}`;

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

  async logEnd(_shard: number, signal: AbortSignal): Promise<Position> {
    return positionIn(await this.#cluster(signal), await this.#askForEnd(signal));
  }

  /** By way of a file, so that a slow bucket does not make a member hold on to old revisions. */
  async takeBase(
    _shard: number,
    write: (name: string, content: Chunks) => Promise<void>,
    signal: AbortSignal,
  ): Promise<BaseFacts> {
    const clusterId = await this.#cluster(signal);
    const file = join(this.#scratch, `base-${randomUUID()}`);
    try {
      const { end, timeMs } = await this.#download(file, signal);
      const position = positionIn(clusterId, end);
      const digest = await digestSnapshot(chunksOf(file, signal));
      await write(BASE_FILE, chunksOf(file, signal));
      return { position, timeMs, digest, summary: storeText(end), isEmpty: end.revision === FIRST_REVISION };
    } finally {
      await rm(file, { force: true });
    }
  }

  async readLog(_shard: number, after: Position, signal: AbortSignal): Promise<LogBatch> {
    const path = `/v1/log?cluster=${await this.#cluster(signal)}&term=${after.epoch}&index=${after.index}`;
    try {
      return await this.#members.ask(async (target) => {
        const askedAtMs = Date.now();
        const { body } = await sendRequest(target, { path });
        return logBatchOf(after, logPage.decode(body), { askedAtMs, answeredAtMs: Date.now() });
      }, signal);
    } catch (cause) {
      throw systemCode(cause) === "log-gap" ? new BackupError("log-gap", messageOf(cause), { cause }) : cause;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#members[Symbol.dispose]();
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

function positionIn(expectedId: string, { clusterId, term, index }: LogEnd): Position {
  if (clusterId === expectedId) return { epoch: term, index };
  throw new WhitewaterError("conflict", `Cluster ${clusterId} has taken the place of ${expectedId}.`);
}

/** Opens the file only once it is read, so that a reader which fails before leaves nothing open. */
async function* chunksOf(file: string, signal: AbortSignal): Chunks {
  yield* createReadStream(file, { signal });
}
