/**
 * An S3 bucket as a destination. It keeps to what S3-compatible servers have in common: Content-MD5 instead of the newer
 * checksums, and no DeleteObjects. The SDK's `Upload` is not used, since its parts carry no MD5.
 */
import { createHash } from "node:crypto";
import { setMaxListeners } from "node:events";
import type { Readable } from "node:stream";
import { createSecureContext, rootCertificates } from "node:tls";
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetBucketLifecycleConfigurationCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  type ListObjectsV2Output,
  ListObjectVersionsCommand,
  type ListObjectVersionsOutput,
  type ListObjectVersionsRequest,
  type ObjectVersion,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { BackupError, isBackupError } from "../errors.ts";
import { areSameBytes, readBody } from "./bodies.ts";
import { explainBucketError, explainDeniedUpload, isAccessDenied, isLocked } from "./bucket-errors.ts";
import { readCaBundle } from "./ca-bundle.ts";
import { createClient } from "./client.ts";
import { translateGenerations } from "./generations.ts";
import { PARALLEL_PARTS, type Part, partsOf } from "./parts.ts";
import { proxyVariablesIn } from "./proxy.ts";
import { Backoff, isPassing, statusOf } from "./retries.ts";
import { Transport } from "./transport.ts";
import type { Chunks, Destination, DestinationOptions, ListOptions, RetryPolicy, StoredObject } from "./types.ts";
import type { BucketAddress } from "./url.ts";
import { currentAt, versionsWarning } from "./versions.ts";

/** Ends a request that trickles without ever being silent. */
const MAX_REQUEST_MS = 300_000;
/** Joining the parts of an upload can take minutes, and not every server sends filler meanwhile. */
const MAX_COMPLETION_MS = 900_000;
/** An upload gets `MAX_REQUEST_MS` for each so many bytes. */
const BYTES_PER_REQUEST_TIME = 12 << 20;
const PARALLEL_DELETES = 16;

type Listed = Pick<ObjectVersion, "Key" | "Size" | "VersionId">;
type Send<T> = (options: { readonly abortSignal: AbortSignal }) => Promise<T>;

interface Connection {
  readonly address: BucketAddress;
  readonly timeoutMs: number;
  readonly partBytes: number | undefined;
  readonly client: S3Client;
  /** The SDK has one limit of silence for all requests of a client. */
  readonly completingClient: S3Client;
  /** Until then, a mistyped endpoint is likelier than an outage, and nobody should wait minutes to hear of it. */
  hasAnswered: boolean;
  /** Whether the last deletion has only hidden its object. Asking the bucket would need another permission. */
  keepsVersions?: boolean;
}

export async function openBucket(address: BucketAddress, options: DestinationOptions): Promise<Destination> {
  const { env = process.env, timeoutMs = 10_000, partBytes } = options;
  const caFile = env.AWS_CA_BUNDLE?.trim();
  const ca = options.caBundle ?? (caFile && (await readCaBundle(caFile, "AWS_CA_BUNDLE")));
  // The public CAs stay, since credentials may come from a public service.
  const tls = ca ? { secureContext: createSecureContext({ ca: [...rootCertificates, ca] }) } : {};
  const clientWith = (socketTimeout: number) => {
    const timeouts = { connectionTimeout: timeoutMs, socketTimeout };
    return createClient(address, env, new Transport({ proxies: proxyVariablesIn(env), tls, timeouts }));
  };
  const clients = { client: clientWith(timeoutMs), completingClient: clientWith(MAX_COMPLETION_MS) };
  if (address.asOfMs !== undefined) translateGenerations(clients.client, address.asOfMs);
  return new BucketDestination({ address, timeoutMs, partBytes, ...clients, hasAnswered: false });
}

class BucketDestination implements Destination {
  readonly kind = "bucket";
  readonly url: string;
  readonly #connection: Connection;
  readonly #client: S3Client;
  readonly #retries: RetryPolicy | undefined;

  constructor(connection: Connection, retries?: RetryPolicy) {
    this.url = connection.address.url;
    this.#connection = connection;
    this.#client = connection.client;
    this.#retries = retries;
  }

  withRetries(policy: RetryPolicy): Destination {
    return new BucketDestination(this.#connection, policy);
  }

  async put(key: string, content: Uint8Array | Chunks, signal?: AbortSignal): Promise<void> {
    this.#checkWritable();
    await this.#put(key, content, signal).catch(async (error: unknown) => {
      const mayList = () =>
        this.#firstBelow(key, signal).then(
          () => true,
          () => false,
        );
      throw isAccessDenied(error) && (await mayList()) ? explainDeniedUpload(this.#connection.address, error) : error;
    });
  }

  async #put(key: string, content: Uint8Array | Chunks, signal?: AbortSignal): Promise<void> {
    if (content instanceof Uint8Array) return this.#putWhole(key, content, signal);
    const parts = partsOf(content, this.#connection.partBytes);
    try {
      const first = (await parts.next()).value as Part;
      await (first.isLast ? this.#putWhole(key, first.bytes, signal) : this.#putInParts(key, first, parts, signal));
    } finally {
      await parts.return(undefined);
    }
  }

  /** A write is repeated after a lost answer, and a marker after a restart. A bucket with a lock refuses both. */
  async #putWhole(key: string, content: Uint8Array, signal?: AbortSignal): Promise<void> {
    const command = new PutObjectCommand({ ...this.#newObjectAt(key), ...withMd5(content) });
    try {
      await this.#request(key, signal, (options) => this.#client.send(command, options), uploadMs(content));
    } catch (error) {
      if (!isLocked(error as Error) || !(await areSameBytes(this.get(key, signal), content))) throw error;
    }
  }

  async #putInParts(key: string, first: Part, rest: AsyncIterable<Part>, signal?: AbortSignal): Promise<void> {
    const create = new CreateMultipartUploadCommand(this.#newObjectAt(key));
    const { UploadId } = await this.#request(key, signal, (options) => this.#client.send(create, options));
    const upload = { ...this.#objectAt(key), UploadId };
    const sent: Promise<CompletedPart>[] = [];
    const failure = new AbortController();
    const partSignal = AbortSignal.any([failure.signal, ...(signal ? [signal] : [])]);
    let sizeBytes = 0;
    const start = ({ number: PartNumber, bytes }: Part): void => {
      sizeBytes += bytes.length;
      const command = new UploadPartCommand({ ...upload, PartNumber, ...withMd5(bytes) });
      const answer = this.#request(key, partSignal, (options) => this.#client.send(command, options), uploadMs(bytes));
      const part = answer.then(({ ETag }) => ({ PartNumber, ETag }));
      part.catch(() => {}); // It is awaited later.
      sent.push(part);
    };
    try {
      start(first);
      for await (const part of rest) {
        start(part);
        await sent.at(-PARALLEL_PARTS);
      }
      const complete = new CompleteMultipartUploadCommand({
        ...upload,
        MultipartUpload: { Parts: await Promise.all(sent) },
      });
      await this.#complete(key, complete, sizeBytes, signal);
    } catch (error) {
      // The other parts must not go on trying.
      failure.abort();
      await Promise.allSettled(sent);
      const abortSignal = AbortSignal.timeout(this.#connection.timeoutMs);
      await this.#client.send(new AbortMultipartUploadCommand(upload), { abortSignal }).catch(() => {});
      throw error;
    }
  }

  /** If an answer is lost, the next attempt may find the upload gone, because it has become the object. */
  async #complete(key: string, command: CompleteMultipartUploadCommand, sizeBytes: number, signal?: AbortSignal) {
    const send: Send<unknown> = (options) =>
      this.#connection.completingClient.send(command, options).catch(async (error: Error) => {
        if (error.name !== "NoSuchUpload") throw error;
        const stored = await this.#client.send(new HeadObjectCommand(this.#objectAt(key)), options);
        if (stored.ContentLength !== sizeBytes) throw error;
      });
    await this.#request(key, signal, send, MAX_COMPLETION_MS);
  }

  /** Resumes a download that breaks at its offset. Servers also hang up on a reader that is slow. */
  async *get(key: string, signal?: AbortSignal): Chunks {
    const object = { ...this.#objectAt(key), VersionId: await this.#versionOf(key, signal) };
    let backoff = this.#backoff(signal);
    for (let offset = 0; ;) {
      const from = offset;
      const command = new GetObjectCommand({ ...object, ...(from > 0 && { Range: `bytes=${from}-` }) });
      const { Body, ContentRange } = await this.#request(key, signal, (options) => this.#client.send(command, options));
      if (from > 0 && !ContentRange?.startsWith(`bytes ${from}-`)) {
        (Body as Readable).destroy();
        throw new BackupError("unavailable", `The download of ${key} broke, and ${this.url} does not resume it.`);
      }
      try {
        for await (const chunk of readBody(Body as Readable, this.#connection.timeoutMs, signal)) {
          offset += chunk.length;
          yield chunk;
        }
        return;
      } catch (error) {
        signal?.throwIfAborted();
        if (offset > from) backoff = this.#backoff(signal);
        else await this.#waitOrThrow(explainBucketError(this.url, key, error), backoff);
      }
    }
  }

  async *list(folder: string, { after, prefix: start = "", signal }: ListOptions = {}): AsyncIterable<StoredObject> {
    const { prefix } = this.#connection.address;
    for await (const { Key = "", Size = 0 } of this.#objects(folder + start, after && prefix + after, signal))
      if (!Key.endsWith("/")) yield { key: Key.slice(prefix.length), sizeBytes: Size };
  }

  async *#objects(folder: string, after: string | undefined, signal?: AbortSignal): AsyncGenerator<Listed> {
    const { asOfMs } = this.#connection.address;
    if (asOfMs !== undefined)
      return yield* currentAt(asOfMs, this.#versionPages(folder, { KeyMarker: after }, signal), after);
    for await (const { Contents = [] } of this.#pages(folder, { StartAfter: after }, signal)) yield* Contents;
  }

  async folders(folder: string, signal?: AbortSignal): Promise<readonly string[]> {
    const names = new Set<string>();
    const query = { Delimiter: "/" };
    const pages = this.#isPast ? this.#versionPages(folder, query, signal) : this.#pages(folder, query, signal);
    for await (const { CommonPrefixes = [] } of pages)
      for (const { Prefix = "" } of CommonPrefixes) {
        const isAbsent = this.#isPast && !(await this.#firstBelow(Prefix.slice(this.#objectAt("").Key.length), signal));
        if (!isAbsent) names.add(Prefix.slice(this.#objectAt(folder).Key.length, -1));
      }
    return [...names].sort();
  }

  async #firstBelow(prefix: string, signal?: AbortSignal): Promise<Listed | undefined> {
    return (await this.#objects(prefix, undefined, signal).next()).value;
  }

  /** Undefined for the current one. */
  async #versionOf(key: string, signal?: AbortSignal): Promise<string | undefined> {
    if (!this.#isPast) return undefined;
    const first = await this.#firstBelow(key, signal);
    if (first?.Key === this.#objectAt(key).Key) return first.VersionId;
    throw new BackupError("missing", `${key} is missing from ${this.url}.`);
  }

  async *#versionPages(
    folder: string,
    query: Partial<ListObjectVersionsRequest>,
    signal?: AbortSignal,
  ): AsyncIterable<ListObjectVersionsOutput> {
    const { Bucket, Key: Prefix } = this.#objectAt(folder);
    for (let from = query; ;) {
      const command = new ListObjectVersionsCommand({ ...from, Bucket, Prefix });
      const page = await this.#request(folder, signal, (options) => this.#client.send(command, options));
      const { NextKeyMarker: KeyMarker, NextVersionIdMarker: VersionIdMarker } = page;
      const isStuck = !KeyMarker || (KeyMarker === from.KeyMarker && VersionIdMarker === from.VersionIdMarker);
      // Without its id, a version would be read as the current one.
      const lacksIds = page.Versions?.some(({ VersionId, IsLatest }) => VersionId === undefined && !IsLatest);
      if (page.IsTruncated === undefined || (page.IsTruncated && isStuck) || lacksIds)
        throw new BackupError("unavailable", `${this.url} gave no valid list of versions.`);
      yield page;
      if (!page.IsTruncated) return;
      from = { ...query, KeyMarker, VersionIdMarker };
    }
  }

  /** A page may be short, or even empty, and still not be the last. */
  async *#pages(
    folder: string,
    query: { readonly StartAfter?: string | undefined; readonly Delimiter?: string },
    signal?: AbortSignal,
  ): AsyncIterable<ListObjectsV2Output> {
    const { Bucket, Key: Prefix } = this.#objectAt(folder);
    for (let token: string | undefined; ;) {
      const command = new ListObjectsV2Command({ Bucket, Prefix, ...query, ContinuationToken: token });
      const page = await this.#request(folder, signal, (options) => this.#client.send(command, options));
      const next = page.NextContinuationToken;
      if (page.IsTruncated === undefined || (page.IsTruncated && (!next || next === token)))
        throw new BackupError("unavailable", `${this.url} gave no valid list of objects. Is the endpoint an S3 API?`);
      yield page;
      if (!page.IsTruncated) return;
      token = next;
    }
  }

  async delete(keys: readonly string[], signal?: AbortSignal): Promise<void> {
    this.#checkWritable();
    const deleteOne = async (key: string): Promise<void> => {
      const command = new DeleteObjectCommand(this.#objectAt(key));
      try {
        const answer = await this.#request(key, signal, (options) => this.#client.send(command, options));
        this.#connection.keepsVersions = answer.DeleteMarker === true;
      } catch (error) {
        if (!isBackupError(error, "missing")) throw error;
      }
    };
    for (let at = 0; at < keys.length; at += PARALLEL_DELETES)
      await Promise.all(keys.slice(at, at + PARALLEL_DELETES).map(deleteOne));
  }

  async retentionWarning(folder: string, signal?: AbortSignal): Promise<string | undefined> {
    if (!this.#connection.keepsVersions) return undefined;
    const { Bucket, Key: prefix } = this.#objectAt(folder);
    const command = new GetBucketLifecycleConfigurationCommand({ Bucket });
    const rules = await this.#request(folder, signal, (options) => this.#client.send(command, options)).then(
      ({ Rules = [] }) => Rules,
      (error: Error) => (statusOf(error.cause) === 404 ? [] : undefined),
    );
    return versionsWarning(rules, prefix);
  }

  [Symbol.dispose](): void {
    this.#client.destroy();
    this.#connection.completingClient.destroy();
  }

  get #isPast(): boolean {
    return this.#connection.address.asOfMs !== undefined;
  }

  #checkWritable(): void {
    if (this.#isPast) throw new BackupError("bad-setting", `${this.url} can only be read. To write, leave out as-of.`);
  }

  #objectAt(key: string): { readonly Bucket: string; readonly Key: string } {
    const { bucket, prefix } = this.#connection.address;
    return { Bucket: bucket, Key: prefix + key };
  }

  #newObjectAt(key: string) {
    const { encryption: ServerSideEncryption, kmsKeyId: SSEKMSKeyId } = this.#connection.address;
    return { ...this.#objectAt(key), ServerSideEncryption, SSEKMSKeyId };
  }

  #backoff(signal: AbortSignal | undefined): Backoff | undefined {
    return this.#retries && new Backoff(this.#retries, signal);
  }

  async #waitOrThrow(error: unknown, backoff: Backoff | undefined): Promise<void> {
    if (!backoff || !this.#connection.hasAnswered || !isPassing(error)) throw error;
    await backoff.after(error);
  }

  async #request<T>(key: string, signal: AbortSignal | undefined, send: Send<T>, maxMs = MAX_REQUEST_MS): Promise<T> {
    for (const backoff = this.#backoff(signal); ;) {
      try {
        return await this.#attempt(key, signal, send, maxMs);
      } catch (error) {
        signal?.throwIfAborted();
        await this.#waitOrThrow(error, backoff);
      }
    }
  }

  async #attempt<T>(key: string, signal: AbortSignal | undefined, send: Send<T>, maxMs: number): Promise<T> {
    signal?.throwIfAborted();
    if (signal) setMaxListeners(0, signal); // Parallel requests share it.
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    const timer = setTimeout(abort, maxMs);
    signal?.addEventListener("abort", abort);
    try {
      const answer = await send({ abortSignal: controller.signal });
      this.#connection.hasAnswered = true;
      return answer;
    } catch (error) {
      this.#connection.hasAnswered ||= statusOf(error) !== undefined;
      throw explainBucketError(this.url, key, error);
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
  }
}

const uploadMs = ({ length }: Uint8Array): number => MAX_REQUEST_MS * Math.max(1, length / BYTES_PER_REQUEST_TIME);

const withMd5 = (Body: Uint8Array) => ({ Body, ContentMD5: createHash("md5").update(Body).digest("base64") });
