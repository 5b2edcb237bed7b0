/**
 * The client for the operator's calls, which use a socket in the sequencer's folder. Only those who can open files
 * there can make them. In Kubernetes, these are the people who may run commands in the pod.
 */

import { createHash } from "node:crypto";
import { type IncomingMessage, request } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { PartFlags } from "@coracle/backup/member";
import { decodeText } from "@coracle/base/text";
import { MojaveError, type MojaveErrorCode } from "../errors.ts";

/** Maximum size of a request or an answer. */
const MAX_BYTES = 1 << 20;
/** The longest path that operating systems accept for a socket. */
const MAX_PATH_LENGTH = 100;

export function socketIn(dir: string): string {
  const path = resolve(dir, "operator.sock");
  if (Buffer.byteLength(path) <= MAX_PATH_LENGTH) return path;
  return join(tmpdir(), `mojave-${createHash("sha256").update(path).digest("hex").slice(0, 16)}.sock`);
}

export type Answer =
  { readonly result: unknown } | { readonly error: { readonly code: MojaveErrorCode; readonly message: string } };

export async function textOf(message: AsyncIterable<Buffer>): Promise<string> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const part of message) {
    size += part.length;
    if (size > MAX_BYTES) throw new MojaveError("usage", "This is too long.");
    parts.push(part);
  }
  return decodeText(Buffer.concat(parts));
}

/** This call is answered with a stream instead of JSON. */
export const BACKUP = "/backup";
export const FAILURE_TRAILER = "failure";

/** Rejects with `unreachable` if no sequencer is running in this folder. */
const post = (dir: string, path: string, parameters: object): Promise<IncomingMessage> =>
  new Promise((done, reject) => {
    const outgoing = request({ socketPath: socketIn(dir), path, method: "POST" }, done);
    const explain = (cause: Error) => {
      const message = `No sequencer runs on ${dir}. Run this in its pod, or name its --datadir.`;
      reject(new MojaveError("unreachable", message, { cause }));
    };
    outgoing.once("error", explain);
    outgoing.end(JSON.stringify(parameters));
  });

/** Yields what `backup/copy.ts` writes. Throws if the sequencer can't complete it. */
export async function* readBackup(dir: string, part: PartFlags = {}): AsyncGenerator<Buffer> {
  const response = await post(dir, BACKUP, part);
  yield* response;
  const failure = response.trailers[FAILURE_TRAILER];
  if (failure) throw new MojaveError("invalid", `The backup is not complete: ${decodeURIComponent(failure)}`);
}

/** Rejects with `unreachable` if no sequencer is running in this folder, or with the sequencer's own error. */
export async function callOperator<T>(dir: string, call: string, parameters: object = {}): Promise<T> {
  const answer = JSON.parse(await textOf(await post(dir, `/${call}`, parameters))) as Answer;
  if ("error" in answer) throw new MojaveError(answer.error.code, answer.error.message);
  return answer.result as T;
}
