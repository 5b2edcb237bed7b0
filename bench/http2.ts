/**
 * Measures what a gRPC call costs a server before it does any work. Compares whitewater's own HTTP/2 server, Node's,
 * and @grpc/grpc-js, which all answer puts of 1 KiB with fixed bytes. Run: npm run bench -- http2 [rounds]
 */

import { createServer as createHttp2Server, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, createServer } from "node:net";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { MemoryBudget } from "../systems/whitewater/dist/etcd/http2/budget.js";
import { Connection } from "../systems/whitewater/dist/etcd/http2/connection.js";
import { defaultLimits } from "../systems/whitewater/dist/etcd/http2/limits.js";
import { alternate } from "./harness/measure.ts";
import { cpuSeconds, forkProcess, nextMessage } from "./harness/processes.ts";
import { benchmark, spread, table } from "./harness/report.ts";
import { load, PUT, putOf, VALUE } from "./whitewater/load.js";

const CLIENTS = 50;
const SECONDS = 2;
const ANSWER = Buffer.alloc(24, 1);
const HOST = "127.0.0.1";

function serveOurs(listening: (port: number) => void): void {
  const budget = new MemoryBudget(defaultLimits.maxKeptBytes);
  const callStats = { receivedBytes: 0, sentBytes: 0 };
  const server = createServer({ noDelay: true }, (socket) => {
    new Connection(socket, defaultLimits, budget, {
      call(call) {
        call.handler = { message() {}, ended: () => call.respond(ANSWER), closed() {} };
      },
      web: (exchange) => exchange.end(),
      callStats,
    });
  });
  server.listen(0, HOST, () => listening((server.address() as AddressInfo).port));
}

function serveNode(listening: (port: number) => void): void {
  const framed = Buffer.concat([Buffer.of(0, 0, 0, 0, ANSWER.length), ANSWER]);
  const server = createHttp2Server();
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.resume();
    stream.on("end", () => {
      stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      stream.end(framed);
    });
  });
  server.listen(0, HOST, () => listening((server.address() as AddressInfo).port));
}

function serveGrpcJs(listening: (port: number) => void): void {
  const server = new Server();
  const bytes = (value: Buffer): Buffer => value;
  const put = {
    path: PUT,
    requestStream: false,
    responseStream: false,
    requestSerialize: bytes,
    requestDeserialize: bytes,
    responseSerialize: bytes,
    responseDeserialize: bytes,
  };
  server.addService(
    { put },
    { put: (_: unknown, answer: (error: null, value: Buffer) => void) => answer(null, ANSWER) },
  );
  server.bindAsync(`${HOST}:0`, ServerCredentials.createInsecure(), (_, port) => listening(port));
}

const KINDS = { "@grpc/grpc-js": serveGrpcJs, "node:http2 alone": serveNode, ours: serveOurs } as const;

async function start(name: string) {
  const child = forkProcess(new URL(import.meta.url), ["serve", name]);
  return { name, port: await nextMessage<number>(child), pid: child.pid ?? 0 };
}

async function compare(rounds: number): Promise<string[]> {
  const servers = await Promise.all(Object.keys(KINDS).map(start));
  const costs = await alternate(servers, { rounds }, async ({ port, pid }) => {
    const before = cpuSeconds([pid]);
    const { count } = await load([port], CLIENTS, SECONDS, PUT, (n) => putOf(`bench/${n}`, VALUE));
    return ((cpuSeconds([pid]) - before) * 1e6) / count;
  });
  const rows = servers.map(({ name }, i) => [name, spread(costs[i] ?? [])]);
  return [
    `CPU time of the server for one put of 1 KiB that is answered with fixed bytes, ${CLIENTS} connections, the three in turn, median of ${rounds} rounds of ${SECONDS} s.`,
    table(["server", "µs a call"], rows),
  ];
}

const [, , first = "5", kind = ""] = process.argv;
if (first === "serve") KINDS[kind as keyof typeof KINDS]((port) => process.send?.(port));
else await benchmark(() => compare(Number(first)));
