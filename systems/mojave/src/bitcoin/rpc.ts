/**
 * Calls Bitcoin's JSON-RPC. A call that got no answer is repeated, which is safe for all calls that this program makes.
 */
import { setTimeout as pause } from "node:timers/promises";
import { messageOf } from "../errors.ts";
import { BitcoinError } from "./errors.ts";

export interface BitcoinAddress {
  /** For example `http://127.0.0.1:18443`. */
  readonly url: string;
  /** In the form `user:password`. Read before each call, since a node writes a new cookie at each start. */
  readonly credentials: () => Promise<string> | string;
  /** Default: 30 s, since the node may be busy checking a block. */
  readonly timeoutMs?: number;
}

export type Call = (method: string, params: readonly unknown[], signal?: AbortSignal) => Promise<unknown>;

/** Enough for a block of four million bytes in hexadecimal. */
const MAX_ANSWER_BYTES = 16 * 1024 * 1024;
const RETRY_AFTER_MS = [250, 1000];
const IN_WARMUP = -28;

export function rpcOf({ url, credentials, timeoutMs = 30_000 }: BitcoinAddress): Call {
  const once = async (body: string, signal: AbortSignal | undefined): Promise<unknown> => {
    const authorization = `Basic ${Buffer.from(await credentials()).toString("base64")}`;
    const timeout = AbortSignal.timeout(timeoutMs);
    const { status, text } = await post(
      url,
      body,
      authorization,
      signal ? AbortSignal.any([signal, timeout]) : timeout,
    );
    return resultOf(url, status, text);
  };
  return async (method, params, signal) => {
    const body = JSON.stringify({ jsonrpc: "1.0", id: 1, method, params });
    for (const waitMs of RETRY_AFTER_MS) {
      try {
        return await once(body, signal);
      } catch (error) {
        if (!isPassing(error) || signal?.aborted) throw error;
        await pause(waitMs, undefined, signal && { signal });
      }
    }
    return once(body, signal);
  };
}

const isPassing = (error: unknown): boolean =>
  error instanceof BitcoinError && (error.trouble === "away" || error.trouble === "busy");

async function post(
  url: string,
  body: string,
  authorization: string,
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly text: string }> {
  try {
    const headers = { authorization, "content-type": "application/json" };
    const response = await fetch(url, { method: "POST", headers, body, signal, redirect: "error" });
    return { status: response.status, text: await boundedText(response) };
  } catch (cause) {
    if (cause instanceof BitcoinError) throw cause;
    throw new BitcoinError("away", `No Bitcoin node answers at ${url}: ${reasonOf(cause)}`, { cause });
  }
}

/** `fetch` only says that it failed. The reason is in the cause. */
const reasonOf = (error: unknown): string =>
  messageOf(error instanceof Error && error.cause instanceof Error && error.cause.message ? error.cause : error);

async function boundedText(response: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of response.body ?? []) {
    size += chunk.length;
    if (size > MAX_ANSWER_BYTES)
      throw new BitcoinError("error", `The Bitcoin node's answer has more than ${MAX_ANSWER_BYTES} bytes.`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function resultOf(url: string, status: number, text: string): unknown {
  if (status === 401)
    throw new BitcoinError(
      "denied",
      `The Bitcoin node at ${url} does not know this user and password. Compare them with its rpcauth, or name its cookie file.`,
    );
  if (status === 403)
    throw new BitcoinError("denied", `The Bitcoin node at ${url} refuses this machine: add its address to rpcallowip.`);
  if (status === 503) throw new BitcoinError("busy", `The Bitcoin node at ${url} is too busy to answer.`);
  const answer = parsed(text);
  if (!answer)
    throw new BitcoinError("error", `${url} answered with HTTP status ${status}, but not as a Bitcoin node does.`);
  const { result, error } = answer;
  if (!error) return result;
  const { code = 0, message = "an error without a text" } = error;
  if (code === IN_WARMUP) throw new BitcoinError("starting", `The Bitcoin node at ${url} is starting: ${message}`);
  throw new BitcoinError("error", message, { rpcCode: code });
}

interface Answer {
  readonly result?: unknown;
  readonly error?: { readonly code?: number; readonly message?: string } | null;
}

function parsed(text: string): Answer | undefined {
  try {
    const answer: unknown = JSON.parse(text);
    return typeof answer === "object" && answer !== null && "result" in answer ? (answer as Answer) : undefined;
  } catch {
    return undefined;
  }
}
