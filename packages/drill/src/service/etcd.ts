/** A minimal etcd client over gRPC. Field numbers are from `rpc.proto` and `kv.proto`. */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import querystring from "node:querystring";
import type { ConnectionOptions } from "node:tls";
import { DrillError } from "../errors.ts";
import type { Connection, Protocol, ServiceTarget } from "./client.ts";
import { etcdctlText } from "./command-text.ts";
import { encode, type Fields, fieldOf, textOf } from "./protobuf.ts";

/** gRPC puts a flag and the length before each message. */
const PREFIX_BYTES = 5;
const MAX_REPLY_BYTES = 1 << 20;
/** gRPC's PERMISSION_DENIED and UNIMPLEMENTED. */
const NOT_OFFERED = ["7", "12"];

/** One HTTP/2 connection. Its calls reject with `impossible` if the server does not offer them to this client. */
export class EtcdChannel {
  /** From `Auth/Authenticate`. */
  token: string | undefined;
  /** Is told of each request. */
  onRequest: ((method: string, request: Fields) => void) | undefined;
  readonly #session: ClientHttp2Session;

  constructor(url: string, tls?: ConnectionOptions) {
    // Errors of the session also end its streams.
    this.#session = connect(url, tls).on("error", () => {});
  }

  /** `method` is such as `KV/Range`, or with its package `v3lockpb.Lock/Lock`. */
  async call(method: string, request: Fields = {}): Promise<Buffer> {
    let reply: Buffer = Buffer.alloc(0);
    for await (const message of this.stream(method, request)) reply = message;
    return reply;
  }

  /** Sends one request, and yields the replies. With `signal`, the call stays open until that aborts, or it is left. */
  async *stream(method: string, request: Fields, signal?: AbortSignal): AsyncGenerator<Buffer> {
    this.onRequest?.(method, request);
    const message = encode(request);
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(message.length, 1);
    const path = method.includes(".") ? `/${method}` : `/etcdserverpb.${method}`;
    const head = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
    const token = this.token && { token: this.token };
    const stream = this.#session.request({ ...head, te: "trailers", ...token }, signal && { signal });
    const headers: IncomingHttpHeaders = {};
    for (const event of ["response", "trailers"]) stream.on(event, (more) => Object.assign(headers, more));
    stream.on("error", () => {}).write(Buffer.concat([prefix, message]));
    if (!signal) stream.end();
    let rest = Buffer.alloc(0);
    for await (const chunk of stream) {
      rest = Buffer.concat([rest, chunk]);
      for (let end = endOf(rest); end <= rest.length; end = endOf(rest)) {
        yield rest.subarray(PREFIX_BYTES, end);
        rest = rest.subarray(end);
      }
      if (rest.length > MAX_REPLY_BYTES)
        throw new DrillError("bad-plan", `a reply has more than ${MAX_REPLY_BYTES} bytes`);
    }
    const status = String(headers["grpc-status"]);
    if (status === "0") return;
    const reason = querystring.unescape(String(headers["grpc-message"] ?? "the answer has no gRPC status"));
    throw new DrillError(NOT_OFFERED.includes(status) ? "impossible" : "bad-plan", reason);
  }

  close(): void {
    this.#session.destroy();
  }
}

/** Where the first message ends. */
const endOf = (bytes: Buffer): number =>
  bytes.length < PREFIX_BYTES ? Infinity : PREFIX_BYTES + bytes.readUInt32BE(1);

export async function isEtcdLeader(channel: EtcdChannel): Promise<boolean> {
  const status = await channel.call("Maintenance/Status");
  // StatusResponse.header (1) has member_id (2); StatusResponse.leader is field 4.
  const [memberId, leaderId] = [fieldOf(status, 1, 2), fieldOf(status, 4)];
  return memberId !== undefined && leaderId !== undefined && memberId.equals(leaderId);
}

class EtcdConnection implements Connection {
  #channel: EtcdChannel | undefined;

  async read(target: ServiceTarget, key: string): Promise<string | null> {
    // RangeResponse.kvs is field 2, and KeyValue.value field 5.
    const pair = fieldOf(await this.#to(target).call("KV/Range", { 1: key }), 2);
    return pair ? textOf(pair, 5) : null;
  }

  write = (target: ServiceTarget, key: string, value: string) => this.#to(target).call("KV/Put", { 1: key, 2: value });

  isLeader = (target: ServiceTarget) => isEtcdLeader(this.#to(target));

  /** A read waits until the member has applied all that is committed. */
  isInSync = (target: ServiceTarget) => this.read(target, "drill:probe").then(() => true);

  /** StatusResponse.version is field 2. */
  version = async (target: ServiceTarget) => `etcd ${textOf(await this.#to(target).call("Maintenance/Status"), 2)}`;

  close = () => this.#channel?.close();

  #to({ url }: ServiceTarget): EtcdChannel {
    this.#channel ??= new EtcdChannel(url);
    return this.#channel;
  }
}

export const etcd: Protocol = {
  port: 2379,
  isServedByAll: true,
  open: () => new EtcdConnection(),
  commandOf: (key, value) => etcdctlText(value === undefined ? "KV/Range" : "KV/Put", { 1: key, 2: value ?? "" }),
};
