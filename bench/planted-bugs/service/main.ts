/** A replicated store. Any member serves GET, PUT and POST (which adds one) of /KEY. GET / says whether it leads. */
import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import type { Result } from "./leader.ts";
import { Peer, servePeers } from "./peers.ts";
import { Raft, type Request } from "./raft.ts";
import type { Command } from "./state.ts";

const HEARTBEAT_MS = 100;
const RETRY_MS = 150;
const REQUEST_TIMEOUT_MS = 4000;

const { SELF = "", MEMBERS = "", DATA_DIR = "" } = process.env;
const peers = MEMBERS.split(",").flatMap((host) => (host === SELF ? [] : [new Peer(host)]));
const raft = new Raft(SELF, peers, DATA_DIR);
const session = randomUUID();
const unanswered = new Set<number>();
let lastSerial = 0;

async function perform(request: Pick<Command, "op" | "key" | "value">): Promise<Result> {
  const serial = ++lastSerial;
  const [oldest = serial] = unanswered.add(serial);
  const command = { ...request, session, serial, oldest };
  const deadline = performance.now() + REQUEST_TIMEOUT_MS;
  let result = await raft.perform(command);
  while (result === undefined && performance.now() < deadline) {
    await delay(RETRY_MS);
    result = await raft.perform(command);
  }
  unanswered.delete(serial);
  return result;
}

process.on("SIGTERM", () => process.exit());
await raft.start();
setInterval(() => raft.tick(), HEARTBEAT_MS);
servePeers<Request>((request) => raft.answer(request));
createServer((request, response) => {
  const { method, url: key = "/" } = request;
  const op = method === "PUT" ? "set" : method === "POST" ? "add" : "get";
  const chunks: Buffer[] = [];
  request.on("data", (chunk) => chunks.push(chunk));
  request.on("end", async () => {
    const result =
      key === "/" ? String(raft.isLeader) : await perform({ op, key, value: String(Buffer.concat(chunks)) });
    response.statusCode = result === undefined ? 504 : result === null ? 404 : 200;
    response.end(result);
  });
}).listen(8000);
