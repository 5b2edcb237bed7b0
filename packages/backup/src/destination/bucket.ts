/**
 * An S3 bucket as a destination. It keeps to what S3-compatible servers have in common: Content-MD5 instead of the newer
 * checksums, and no DeleteObjects. The SDK's `Upload` is not used, since its parts neither grow nor carry an MD5.
 */
import { createHash } from "node:crypto";
import { setMaxListeners } from "node:events";
import type { Readable } from "node:stream";
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  type ListObjectsV2Output,
  PutObjectCommand,
  S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { BackupError, isBackupError } from "../errors.ts";
import { explainBucketError } from "./bucket-errors.ts";
import { type Part, partsOf } from "./parts.ts";
import { Backoff, isPassing, statusOf } from "./retries.ts";
import type { Chunks, Destination, DestinationOptions, ListOptions, RetryPolicy, StoredObject } from "./types.ts";
import type { BucketAddress } from "./url.ts";

/** Ends a request that trickles without ever being silent. */
const MAX_REQUEST_MS = 300_000;
/** Joining the parts of an upload can take minutes, and not every server sends filler meanwhile. */
const MAX_COMPLETION_MS = 900_000;
const PARALLEL_PARTS = 3;
const PARALLEL_DELETES = 16;

type Send<T> = (options: { readonly abortSignal: AbortSignal }) => Promise<T>;

interface Connection {
  readonly address: BucketAddress;
  readonly timeoutMs: number;
  readonly client: S3Client;
  /** The SDK has one limit of silence for all requests of a client. */
  readonly completingClient: S3Client;
  /** Until then, a mistyped endpoint is likelier than an outage, and nobody should wait minutes to hear of it. */
  hasAnswered: boolean;
}

export function openBucket(address: BucketAddress, options: DestinationOptions): Destination {
  const { env = process.env, timeoutMs = 10_000 } = options;
  const clientWith = (socketTimeout: number) =>
    createClient(address, env, { connectionTimeout: timeoutMs, socketTimeout });
  const clients = { client: clientWith(timeoutMs), completingClient: clientWith(MAX_COMPLETION_MS) };
  return new BucketDestination({ address, timeoutMs, ...clients, hasAnswered: false });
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
    if (content instanceof Uint8Array) {
      const command = new PutObjectCommand({ ...this.#objectAt(key), ...withMd5(content) });
      await this.#request(key, signal, (options) => this.#client.send(command, options));
      return;
    }
    const parts = partsOf(content);
    try {
      const first = (await parts.next()).value as Part;
      await (first.isLast ? this.put(key, first.bytes, signal) : this.#putInParts(key, first, parts, signal));
    } finally {
      await parts.return(undefined);
    }
  }

  async #putInParts(key: string, first: Part, rest: AsyncIterable<Part>, signal?: AbortSignal): Promise<void> {
    const create = new CreateMultipartUploadCommand(this.#objectAt(key));
    const { UploadId } = await this.#request(key, signal, (options) => this.#client.send(create, options));
    const upload = { ...this.#objectAt(key), UploadId };
    const sent: Promise<CompletedPart>[] = [];
    const failure = new AbortController();
    const partSignal = AbortSignal.any([failure.signal, ...(signal ? [signal] : [])]);
    let sizeBytes = 0;
    const start = ({ number: PartNumber, bytes }: Part): void => {
      sizeBytes += bytes.length;
      const command = new UploadPartCommand({ ...upload, PartNumber, ...withMd5(bytes) });
      const answer = this.#request(key, partSignal, (options) => this.#client.send(command, options));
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
    let backoff = this.#backoff(signal);
    for (let offset = 0; ; ) {
      const from = offset;
      const command = new GetObjectCommand({ ...this.#objectAt(key), ...(from > 0 && { Range: `bytes=${from}-` }) });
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

  async *list(folder: string, { after, signal }: ListOptions = {}): AsyncIterable<StoredObject> {
    const { prefix } = this.#connection.address;
    for await (const { Contents = [] } of this.#pages(folder, after ? { StartAfter: prefix + after } : {}, signal))
      for (const { Key = "", Size = 0 } of Contents)
        if (!Key.endsWith("/")) yield { key: Key.slice(prefix.length), sizeBytes: Size };
  }

  async folders(folder: string, signal?: AbortSignal): Promise<readonly string[]> {
    const names = new Set<string>();
    for await (const { CommonPrefixes = [] } of this.#pages(folder, { Delimiter: "/" }, signal))
      for (const { Prefix = "" } of CommonPrefixes) names.add(Prefix.slice(this.#objectAt(folder).Key.length, -1));
    return [...names].sort();
  }

  /** A page may be short, or even empty, and still not be the last. */
  async *#pages(
    folder: string,
    query: { readonly StartAfter?: string; readonly Delimiter?: string },
    signal?: AbortSignal,
  ): AsyncIterable<ListObjectsV2Output> {
    const { Bucket, Key: Prefix } = this.#objectAt(folder);
    for (let token: string | undefined; ; ) {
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
    const deleteOne = async (key: string): Promise<void> => {
      const command = new DeleteObjectCommand(this.#objectAt(key));
      await this.#request(key, signal, (options) => this.#client.send(command, options)).catch((error: unknown) => {
        if (!isBackupError(error, "missing")) throw error;
      });
    };
    for (let at = 0; at < keys.length; at += PARALLEL_DELETES)
      await Promise.all(keys.slice(at, at + PARALLEL_DELETES).map(deleteOne));
  }

  [Symbol.dispose](): void {
    this.#client.destroy();
    this.#connection.completingClient.destroy();
  }

  #objectAt(key: string): { readonly Bucket: string; readonly Key: string } {
    const { bucket, prefix } = this.#connection.address;
    return { Bucket: bucket, Key: prefix + key };
  }

  #backoff(signal: AbortSignal | undefined): Backoff | undefined {
    return this.#retries && new Backoff(this.#retries, signal);
  }

  async #waitOrThrow(error: unknown, backoff: Backoff | undefined): Promise<void> {
    if (!backoff || !this.#connection.hasAnswered || !isPassing(error)) throw error;
    await backoff.after(error);
  }

  async #request<T>(key: string, signal: AbortSignal | undefined, send: Send<T>, maxMs = MAX_REQUEST_MS): Promise<T> {
    for (const backoff = this.#backoff(signal); ; ) {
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

const withMd5 = (Body: Uint8Array) => ({ Body, ContentMD5: createHash("md5").update(Body).digest("base64") });

/** The timeout runs only while the reader waits. */
async function* readBody(body: Readable, timeoutMs: number, signal?: AbortSignal): Chunks {
  const giveUp = () => body.destroy(new DOMException("the download stalled", "TimeoutError"));
  let timer = setTimeout(giveUp, timeoutMs);
  signal?.addEventListener("abort", giveUp);
  try {
    for await (const chunk of body) {
      clearTimeout(timer);
      yield chunk;
      timer = setTimeout(giveUp, timeoutMs);
    }
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", giveUp);
  }
}

function createClient(
  address: BucketAddress,
  env: NodeJS.ProcessEnv,
  timeouts: { readonly connectionTimeout: number; readonly socketTimeout: number },
): S3Client {
  // A Secret that was made from a file often ends with a newline.
  const variable = (name: string): string | undefined => env[`AWS_${name}`]?.trim() || undefined;
  const accessKeyId = variable("ACCESS_KEY_ID");
  const secretAccessKey = variable("SECRET_ACCESS_KEY");
  const sessionToken = variable("SESSION_TOKEN");
  if (!accessKeyId !== !secretAccessKey)
    throw new BackupError("bad-setting", "Set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither.");
  const endpoint = address.endpoint ?? variable("ENDPOINT_URL_S3") ?? variable("ENDPOINT_URL");
  // The warning is about later releases of the SDK than the pinned one.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= "true";
  return new S3Client({
    ...(accessKeyId &&
      secretAccessKey && { credentials: { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) } }),
    ...(endpoint && { endpoint }),
    region: address.region ?? variable("REGION") ?? variable("DEFAULT_REGION") ?? "us-east-1",
    followRegionRedirects: endpoint === undefined,
    forcePathStyle: address.isPathStyle ?? endpoint !== undefined,
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    expectContinueHeader: false,
    requestHandler: timeouts,
  });
}
