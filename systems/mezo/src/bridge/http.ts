/** The HTTP transport of the JSON-RPC client for Ethereum. */
import { JsonRpcError, jsonRpc } from "@coracle/base/json-rpc";
import { RateLimited } from "../errors.ts";
import { MAX_ANSWER_BYTES, TOO_MANY_REQUESTS, type Transport } from "./ethereum-node.ts";

export function httpTransport(url: URL, timeoutMs: number): Transport {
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
