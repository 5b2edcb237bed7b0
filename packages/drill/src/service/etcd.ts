/** A minimal etcd client: Range, Put and Status over gRPC. Field numbers are from `rpc.proto` and `kv.proto`. */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import { DrillError } from "../errors.ts";
import type { Connection, Protocol, ServiceTarget } from "./client.ts";

/** gRPC puts a flag and the length before each message. */
const PREFIX_BYTES = 5;
const MAX_REPLY_BYTES = 1 << 20;

class EtcdConnection implements Connection {
  #session: ClientHttp2Session | undefined;

  async read(target: ServiceTarget, key: string): Promise<string | null> {
    // RangeResponse.kvs is field 2, and KeyValue.value field 5.
    const pair = fieldOf(await this.#call(target, "KV/Range", key), 2);
    return pair ? (fieldOf(pair, 5)?.toString() ?? "") : null;
  }

  write = (target: ServiceTarget, key: string, value: string) => this.#call(target, "KV/Put", key, value);

  async isLeader(target: ServiceTarget): Promise<boolean> {
    const status = await this.#call(target, "Maintenance/Status");
    // StatusResponse.header (1) has member_id (2); StatusResponse.leader is field 4.
    const [memberId, leaderId] = [fieldOf(fieldOf(status, 1), 2), fieldOf(status, 4)];
    return memberId !== undefined && leaderId !== undefined && memberId.equals(leaderId);
  }

  /** A read waits until the member has applied all that is committed. */
  isInSync = (target: ServiceTarget) => this.read(target, "drill:probe").then(() => true);

  close = () => this.#session?.destroy();

  /** `texts` become the request's fields 1, 2 and so on. Each is under 128 bytes, so its length fits in one byte. */
  async #call({ url }: ServiceTarget, method: string, ...texts: readonly string[]): Promise<Buffer> {
    // Errors of the session also end its streams.
    this.#session ??= connect(url).on("error", () => {});
    const message = Buffer.from(texts.flatMap((text, n) => [((n + 1) << 3) | 2, text.length, ...Buffer.from(text)]));
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(message.length, 1);
    const head = { ":method": "POST", ":path": `/etcdserverpb.${method}`, "content-type": "application/grpc" };
    const stream = this.#session.request({ ...head, te: "trailers" });
    const headers: IncomingHttpHeaders = {};
    for (const event of ["response", "trailers"]) stream.on(event, (more) => Object.assign(headers, more));
    stream.end(Buffer.concat([prefix, message]));
    let reply = Buffer.alloc(0);
    for await (const chunk of stream) {
      reply = Buffer.concat([reply, chunk]);
      if (reply.length > MAX_REPLY_BYTES)
        throw new DrillError("bad-plan", `a reply has more than ${MAX_REPLY_BYTES} bytes`);
    }
    if (headers["grpc-status"] === "0") return reply.subarray(PREFIX_BYTES);
    throw new DrillError("bad-plan", String(headers["grpc-message"] ?? "the answer has no gRPC status"));
  }
}

/** The bytes of a protobuf message's field. etcd's replies have only varints and fields with a length. */
function fieldOf(message: Buffer = Buffer.alloc(0), number: number): Buffer | undefined {
  let offset = 0;
  const varint = (): number => {
    let value = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80) {
      byte = message[offset++] ?? 0;
      value += (byte & 0x7f) * scale;
    }
    return value;
  };
  while (offset < message.length) {
    const tag = varint();
    let start = offset;
    const size = varint();
    if ((tag & 7) === 2) [start, offset] = [offset, offset + size];
    if (tag >>> 3 === number) return message.subarray(start, offset);
  }
  return undefined;
}

export const etcd: Protocol = { port: 2379, isServedByAll: true, open: () => new EtcdConnection() };
