/** A small Ethereum node that serves HTTP and WebSocket on the same port. Tests change its fields while it runs. */

import { once } from "node:events";
import { createServer } from "node:http";
import { toQuantity } from "@coracle/evm";
import { WebSocketServer } from "ws";
import { ASSETS_LOCKED } from "../../src/bridge/logs.ts";
import { encodeCall } from "../../src/ethereum/sender.ts";

export const bridge = `0x${"b".repeat(40)}`;
export const token = `0x${"c".repeat(40)}`;
const [TBTC_TOKEN, BALANCE_OF] = ["tbtcToken()", "balanceOf(address)"].map((name) => encodeCall(name).slice(0, 10));
const word = (number) => `0x${number.toString(16).padStart(64, "0")}`;

export async function fakeEthereum() {
  const fake = {
    chainId: 31337,
    genesisHash: word(0x9e),
    finalized: 100,
    /** The time of every block, in seconds. */
    time: 1_700_000_000,
    /** More logs are refused, or cut off if `cutsLogs`. */
    maxLogs: Number.POSITIVE_INFINITY,
    cutsLogs: false,
    /** The most blocks that one eth_getLogs may cover. */
    mostBlocks: Number.POSITIVE_INFINITY,
    /** How many of the next requests for logs exceed the rate limit. */
    rateLimited: 0,
    code: "0x60",
    logs: [],
    requests: [],
    /** The numbers of locks that this node hides. */
    hidden: new Set(),
    /** What to answer instead of a result, by method. */
    instead: {},
    lock(sequence, block, amount = sequence) {
      fake.logs.push({ sequence, block, amount });
    },
    cut() {
      for (const client of sockets.clients) client.terminate();
    },
    async stop() {
      fake.cut();
      server.closeAllConnections();
      server.close();
      await once(server, "close");
    },
  };
  const methods = {
    eth_chainId: () => toQuantity(fake.chainId),
    eth_getCode: () => fake.code,
    eth_getBlockByNumber: ([tag]) => {
      if (tag === "0x0") return { hash: fake.genesisHash };
      if (fake.finalized === null) return null;
      return { number: toQuantity(fake.finalized + (tag === "latest" ? 64 : 0)), timestamp: toQuantity(fake.time) };
    },
    eth_call: ([{ data }, block]) => {
      if (data === TBTC_TOKEN) return word(BigInt(token));
      const logs = fake.logs.filter((log) => log.block <= Number(block));
      if (data.startsWith(BALANCE_OF)) return word(logs.reduce((sum, { amount }) => sum + amount, 0));
      return word(Math.max(0, ...logs.map(({ sequence }) => sequence)));
    },
    eth_getLogs: ([{ fromBlock, toBlock }]) => {
      const [from, to] = [Number(fromBlock), Number(toBlock)];
      if (to - from + 1 > fake.mostBlocks) throw new RangeError("block range is too wide");
      const found = fake.logs.filter(
        ({ block, sequence }) => block >= from && block <= to && !fake.hidden.has(sequence),
      );
      if (found.length > fake.maxLogs && !fake.cutsLogs)
        throw new RangeError(`query returned more than ${fake.maxLogs} results`);
      return found.slice(0, fake.maxLogs).map(({ sequence, block, amount }) => ({
        address: bridge,
        topics: [ASSETS_LOCKED, word(sequence), word(0xabc)],
        data: word(amount),
        blockNumber: toQuantity(block),
        blockTimestamp: toQuantity(fake.time),
        transactionHash: word(block),
      }));
    },
  };
  /** Over HTTP, the status tells of a rate limit, and the code is that of other limits. */
  const answer = (text, response?) => {
    const { id, method, params } = JSON.parse(text);
    fake.requests.push({ method, params });
    if (method in fake.instead) return fake.instead[method];
    if (method === "eth_getLogs" && fake.rateLimited-- > 0) {
      response?.writeHead(429);
      return JSON.stringify({ jsonrpc: "2.0", id, error: { code: response ? -32005 : 429, message: "slow down" } });
    }
    try {
      return JSON.stringify({ jsonrpc: "2.0", id, result: methods[method](params) });
    } catch ({ message }) {
      return JSON.stringify({ jsonrpc: "2.0", id, error: { code: -32602, message } });
    }
  };
  const server = createServer(async (request, response) => {
    response.end(answer(Buffer.concat(await request.toArray()).toString(), response));
  });
  const sockets = new WebSocketServer({ server });
  sockets.on("connection", (socket) => socket.on("message", (data) => socket.send(answer(String(data)))));
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  fake.host = `127.0.0.1:${server.address().port}`;
  return fake;
}
