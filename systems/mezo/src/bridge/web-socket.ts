import WebSocket from "ws";
import { MezoError } from "../errors.ts";
import { MAX_ANSWER_BYTES, type Transport } from "./ethereum-node.ts";

interface PendingRequest {
  resolve(answer: unknown): void;
  reject(error: unknown): void;
}

/**
 * The WebSocket transport of the JSON-RPC client for Ethereum. Connects at the first request, and after a lost
 * connection at the next one.
 */
export function webSocketTransport(url: URL): Transport {
  const waiting = new Map<number, PendingRequest>();
  let socket: WebSocket | undefined;
  let answerCount = 0;

  const connect = (): WebSocket => {
    const opened = new WebSocket(url, {
      maxPayload: MAX_ANSWER_BYTES,
      handshakeTimeout: 10_000,
      followRedirects: false,
    });
    const dropConnection = (why: string): void => {
      if (socket !== opened) return;
      socket = undefined;
      opened.terminate();
      for (const { reject } of waiting.values()) reject(new MezoError("unreachable", why));
      waiting.clear();
    };
    opened.on("error", ({ message }) => dropConnection(message));
    opened.on("close", () => dropConnection("the connection was closed"));
    opened.on("message", (data) => {
      answerCount++;
      const answer = tryParseJson(String(data));
      if (typeof answer !== "object" || answer === null) return dropConnection("it sent something else than JSON-RPC");
      const id = "id" in answer ? Number(answer.id) : Number.NaN;
      // If nobody is waiting for this answer, its request has already timed out.
      waiting.get(id)?.resolve(answer);
    });
    return opened;
  };

  return {
    async send(body, id, signal) {
      signal.throwIfAborted();
      socket ??= connect();
      const current = socket;
      return new Promise((resolve, reject) => {
        const settle = (end: (value: unknown) => void) => (value: unknown) => {
          waiting.delete(id);
          signal.removeEventListener("abort", abort);
          end(value);
        };
        const answerCountAtSend = answerCount;
        const abort = (): void => {
          waiting.get(id)?.reject(signal.reason);
          // A connection can die silently. If nothing has arrived for a whole timeout, reconnect.
          if (answerCount === answerCountAtSend && signal.reason?.name === "TimeoutError") current.terminate();
        };
        waiting.set(id, { resolve: settle(resolve), reject: settle(reject) });
        signal.addEventListener("abort", abort);
        if (current.readyState === WebSocket.OPEN) current.send(body);
        else current.once("open", () => waiting.has(id) && current.send(body));
      });
    },
    close() {
      const current = socket;
      socket = undefined;
      current?.terminate();
      for (const { reject } of waiting.values())
        reject(new MezoError("unreachable", "this side closed the connection"));
    },
  };
}

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
