/**
 * A JSON-RPC client for an Ethereum node, over WebSocket or HTTP. The node's address may contain an access key, so
 * messages and logs show only its host.
 */
import { setTimeout as delay } from "node:timers/promises";
import { withTimeout } from "@coracle/base/async";
import { encodeRequest, JsonRpcError, jsonRpc } from "@coracle/base/json-rpc";
import { MezoError, messageOf, RateLimited } from "../errors.ts";

export interface EthereumNode {
  /**
   * Rejects with MezoError `unreachable` if no answer comes, and with `invalid` if the node refuses the request or its
   * answer is not valid.
   */
  request(method: string, params: readonly unknown[], signal: AbortSignal): Promise<unknown>;
  close(): void;
}

/** Sends one JSON-RPC request and resolves with the parsed answer. */
export interface Transport {
  send(body: string, id: number, signal: AbortSignal): Promise<unknown>;
  close(): void;
}

export interface EthereumNodeOptions {
  readonly address: string;
  /** Providers limit the number of requests, so requests are delayed to stay below this one. */
  readonly requestsPerMinute: number;
  readonly timeoutMs?: number;
  /** The name of the node's chain, for messages. Default: Ethereum. */
  readonly name?: string;
}

/** The logs of half a million locks would exceed this. The caller then asks for fewer blocks at once. */
export const MAX_ANSWER_BYTES = 64 * 1024 * 1024;
/** HTTP's status, which providers also use as the code of an error over WebSocket. */
const TOO_MANY_REQUESTS = 429;
const TIMEOUT_MS = 30_000;

/** Throws MezoError `config` if the address is not ws, wss, http or https. */
export async function connectEthereum(options: EthereumNodeOptions): Promise<EthereumNode> {
  const { address, requestsPerMinute, timeoutMs = TIMEOUT_MS, name = "Ethereum" } = options;
  const url = URL.canParse(address) ? new URL(address) : undefined;
  const isWebSocket = url?.protocol === "ws:" || url?.protocol === "wss:";
  if (!url || !(isWebSocket || url.protocol === "http:" || url.protocol === "https:")) {
    throw new MezoError("config", `The ${name} node's address must begin with ws://, wss://, http:// or https://.`);
  }
  const transport: Transport = isWebSocket
    ? (await import("./web-socket.ts")).webSocketTransport(url)
    : httpTransport(url, timeoutMs);
  const nodeLabel = `The ${name} node at ${url.host}`;
  const pauseMs = 60_000 / requestsPerMinute;
  let id = 0;
  let nextRequestAt = 0;
  return {
    async request(method, params, signal) {
      const now = performance.now();
      const sendAt = Math.max(now, nextRequestAt);
      nextRequestAt = sendAt + pauseMs;
      if (sendAt > now) await delay(sendAt - now, undefined, { signal });
      id += 1;
      const body = encodeRequest(method, params, id);
      const timeout = withTimeout(signal, timeoutMs);
      const answer = await transport.send(body, id, timeout).catch((error: unknown) => {
        signal.throwIfAborted();
        if (error instanceof RateLimited) throw rateLimited(nodeLabel);
        const why = timeout.aborted ? `no answer within ${timeoutMs / 1000} s` : messageOf(error);
        throw new MezoError("unreachable", `${nodeLabel} does not answer: ${why}`, {
          cause: error,
        });
      });
      return resultOf(answer, method, nodeLabel);
    },
    close: () => transport.close(),
  };
}

function httpTransport(url: URL, timeoutMs: number): Transport {
  const client = jsonRpc(url, { timeoutMs, maxResponseBytes: MAX_ANSWER_BYTES });
  return {
    async send(body, _id, signal) {
      const response = await client.send(body, signal).catch((error: unknown) => {
        if (error instanceof JsonRpcError && error.status === TOO_MANY_REQUESTS) return error;
        throw error;
      });
      if (response.status === TOO_MANY_REQUESTS) throw new RateLimited("HTTP status 429");
      return response;
    },
    close() {},
  };
}

interface Answer {
  readonly result?: unknown;
  readonly error?: { readonly code?: unknown; readonly message?: unknown };
}

const rateLimited = (nodeLabel: string): RateLimited =>
  new RateLimited(`${nodeLabel} refuses so many requests. Lower requests-per-minute, or raise the provider's limit.`);

function resultOf(answer: unknown, method: string, nodeLabel: string): unknown {
  const { result, error } = (typeof answer === "object" && answer !== null ? answer : {}) as Answer;
  if (!error && result !== undefined) return result;
  if (error?.code === TOO_MANY_REQUESTS) throw rateLimited(nodeLabel);
  const why = error ? String(error.message).slice(0, 500) : "an answer without a result";
  throw new MezoError("invalid", `${nodeLabel} refused ${method}: ${why}`);
}
