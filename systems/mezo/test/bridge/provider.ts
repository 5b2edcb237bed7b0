/** Stands before an Ethereum node as a hosted provider does: it has no accounts or final state, and limits logs. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";

const MAX_BLOCKS = 10;

interface Call {
  readonly id: number;
  readonly method: string;
  readonly params: readonly { readonly fromBlock: string; readonly toBlock: string; readonly blockHash?: string }[];
}

export async function startProvider(url: string) {
  const provider = {
    url: "",
    /** Logs with these first topics are left out, as by a node that lags behind. */
    hidden: new Set<string>(),
    stop() {
      server.closeAllConnections();
      server.close();
    },
  };
  /** The blocks that it has called final. */
  const pruned = new Set<unknown>();
  async function answerTo(call: Call): Promise<object> {
    const { method, params } = call;
    if (method === "eth_accounts") return { result: [] };
    if (!method.startsWith("eth_") || method === "eth_sendTransaction")
      return { error: { code: -32601, message: `the method ${method} does not exist/is not available` } };
    const [filter] = params;
    if (method === "eth_call" && pruned.has(params[1]))
      return { error: { code: -32000, message: "missing trie node" } };
    if (
      method === "eth_getLogs" &&
      !filter?.blockHash &&
      !(Number(filter?.toBlock) - Number(filter?.fromBlock) < MAX_BLOCKS)
    )
      return {
        error: { code: -32600, message: `You can make eth_getLogs requests with up to a ${MAX_BLOCKS} block range.` },
      };
    const headers = { "content-type": "application/json" };
    const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(call) });
    const answer = (await response.json()) as { readonly result?: readonly { readonly topics: readonly [string] }[] };
    if (params[0] === "finalized") pruned.add(answer.result?.number);
    if (method !== "eth_getLogs" || !answer.result) return answer;
    return { result: answer.result.filter(({ topics }) => !provider.hidden.has(topics[0])) };
  }
  const server = createServer((request, response) => {
    (json(request) as Promise<Call>)
      .then(async (call) => response.end(JSON.stringify({ ...(await answerTo(call)), jsonrpc: "2.0", id: call.id })))
      .catch(() => response.writeHead(502).end());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  provider.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v3/secret`;
  return provider;
}
