/** A minimal Redis client: GET, SET and INFO on one connection. Libraries would reconnect and repeat commands. */
import { connect, type Socket } from "node:net";
import { DrillError } from "../errors.ts";
import type { Connection, Protocol, ProtocolSettings, ServiceTarget } from "./client.ts";

/** The drill's values are short, and so is INFO. */
const MAX_REPLY_BYTES = 1 << 20;

class RedisConnection implements Connection {
  readonly #password: ProtocolSettings["password"];
  #socket: Socket | undefined;
  #chunks: AsyncIterator<string> | undefined;

  constructor({ password }: ProtocolSettings) {
    this.#password = password;
  }

  read = (target: ServiceTarget, key: string) => this.#call(target, "GET", key);
  write = (target: ServiceTarget, key: string, value: string) => this.#call(target, "SET", key, value);
  isLeader = async (target: ServiceTarget) => /^role:master/m.test(await this.#info(target));
  isInSync = async (target: ServiceTarget) => !/^master_link_status:down/m.test(await this.#info(target));
  /** Without the AOF, a crash loses all that is newer than the last RDB file, if there is one. */
  isPersistent = async (target: ServiceTarget) =>
    !/^aof_enabled:0/m.test(String(await this.#call(target, "INFO", "persistence")));
  close = () => void this.#socket?.destroy();

  async #info(target: ServiceTarget): Promise<string> {
    return (await this.#call(target, "INFO", "replication")) ?? "";
  }

  async #call(target: ServiceTarget, ...words: readonly string[]): Promise<string | null> {
    if (!this.#socket) await this.#open(target);
    this.#socket?.write(
      `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("")}`,
    );
    for (let text = ""; text.length < MAX_REPLY_BYTES; ) {
      const chunk = await this.#chunks?.next();
      if (!chunk || chunk.done) throw new DrillError("unreachable", "the connection was closed");
      text += chunk.value;
      const reply = replyOf(text);
      if (reply !== undefined) return reply;
    }
    throw new DrillError("bad-plan", `a reply has more than ${MAX_REPLY_BYTES} bytes`);
  }

  async #open(target: ServiceTarget): Promise<void> {
    // In latin1, lengths are numbers of bytes. Errors come out of the iterator.
    this.#socket = connect(target.port, target.host).setNoDelay().setEncoding("latin1");
    this.#socket.on("error", () => {});
    this.#chunks = this.#socket[Symbol.asyncIterator]();
    if (!this.#password) return;
    const { secret, key } = this.#password;
    const password = await target.secret(secret, key);
    if (password === undefined) throw new DrillError("bad-plan", `there is no key ${key} in a Secret ${secret}`);
    await this.#call(target, "AUTH", password.replace(/\r?\n$/, ""));
  }
}

/** Returns undefined while the reply is not complete. Throws if it is an error. */
export function replyOf(text: string): string | null | undefined {
  const end = text.indexOf("\r\n");
  if (end < 0) return undefined;
  const line = text.slice(1, end);
  if (text[0] === "+") return line;
  if (text[0] === "-") {
    const remedy = line.startsWith("NOAUTH") ? ' Add "password": { "secret": NAME, "key": KEY } to the settings' : "";
    throw new DrillError("bad-plan", `${line}${remedy}`);
  }
  if (text[0] !== "$")
    throw new DrillError("bad-plan", `this is not Redis' protocol: ${text.slice(0, Math.min(end, 40))}`);
  if (line === "-1") return null;
  const last = end + 2 + Number(line);
  return text.length < last + 2 ? undefined : text.slice(end + 2, last);
}

export const redis: Protocol = { port: 6379, open: (settings) => new RedisConnection(settings) };
