/** Starts the two servers, and sends pipelines to them. Requests and replies are Latin-1 text. */
import { once } from "node:events";
import { connect } from "node:net";
import { eventually } from "@coracle/testing";
import { defer, tempDir } from "../harness/cleanup.ts";
import { askProcess, findProgram, forkProcess, nextMessage } from "../harness/processes.ts";
import { measureSettling, type Server } from "../harness/sweep.ts";
import { callRedis, DURABLE, startRedis } from "../parts/redis.ts";
import { repeat, type Words } from "./template.ts";

/** Resolves with all replies, unparsed: parsing would take the client longer than the servers take to answer. */
export type Send = (commands: readonly Words[]) => Promise<string>;

export interface RedisServer extends Server {
  readonly isPeer: boolean;
  readonly port: number;
  readonly send: Send;
}

const END = "the end of the pipeline";
const bulk = (word: string): string => `$${word.length}\r\n${word}\r\n`;
const encode = (words: Words): string => `*${words.length}\r\n${words.map(bulk).join("")}`;

export async function openPipeline(port: number): Promise<Send> {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true }).setEncoding("latin1");
  defer(() => socket.destroy());
  await once(socket, "connect");
  const chunks: AsyncIterator<string> = socket[Symbol.asyncIterator]();
  const lastReply = bulk(END);
  return async (commands) => {
    socket.write([...commands, ["ECHO", END]].map(encode).join(""), "latin1");
    let replies = "";
    for (let tail = ""; tail !== lastReply;) {
      const { done, value } = await chunks.next();
      if (done) throw new RangeError(`The server closed the connection during ${commands[0]?.[0]}.`);
      replies += value;
      tail = (tail + value.slice(-lastReply.length)).slice(-lastReply.length);
    }
    return replies.slice(0, -lastReply.length);
  };
}

export async function startKvstore(checkout: string, execArgv: string[]): Promise<RedisServer> {
  const args = [checkout, "--data-dir", tempDir(), "--port", "0"];
  const child = forkProcess(new URL("./member.js", import.meta.url), args, { execArgv });
  const port = await nextMessage<number>(child);
  await eventually(async () => (await callRedis(port, "DEL", "a")) === 0, Boolean);
  const settle = () => askProcess(child, "flush");
  const [pid = 0, send] = [child.pid, await openPipeline(port)];
  // V8 compiles the code that all commands share.
  for (let round = 0; round < 30; round++)
    for (const template of [
      "SET <member> value",
      "EXPIRE <member> 9000",
      "GET <member>",
      "GETRANGE <member> 0 1",
      "PING",
    ])
      await send(repeat(template, 500));
  const settlingMicros = await measureSettling(pid, () => send([["INCR", "a"]]), settle);
  return { isPeer: false, pid, port, send, settle, settlingMicros };
}

export async function startValkey(): Promise<RedisServer> {
  const program = findProgram("valkey-server", "VALKEY");
  if (!program) throw new RangeError("Put valkey-server 9 on the PATH, or name it with VALKEY=.");
  const { pid, port } = await startRedis({ ...DURABLE, "auto-aof-rewrite-percentage": 0 }, program);
  return { isPeer: true, pid, port, send: await openPipeline(port) };
}
