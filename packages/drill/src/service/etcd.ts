/** A minimal etcd client over gRPC. */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import querystring from "node:querystring";
import type { ConnectionOptions } from "node:tls";
import { DrillError } from "../errors.ts";
import type { Connection, Protocol, ServiceTarget } from "./client.ts";
import { etcdctlText } from "./command-text.ts";
import { decodeResponse, encodeRequest, type Method, type Request, type Response } from "./etcd-messages.ts";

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
  onRequest: ((method: Method, request: object) => void) | undefined;
  readonly #session: ClientHttp2Session;

  constructor(url: string, tls?: ConnectionOptions) {
    // Errors of the session also end its streams.
    this.#session = connect(url, tls).on("error", () => {});
  }

  async call<M extends Method>(method: M, request: Request<M>): Promise<Response<M>> {
    let reply: Response<M> | undefined;
    for await (const message of this.stream(method, request)) reply = message;
    if (!reply) throw new DrillError("bad-plan", `${method} has ended without a reply`);
    return reply;
  }

  /**
   * Sends a request, and yields the replies. With `signal`, the call stays open until that aborts, or it is left.
   * `onOpen` gets the function that sends further requests. What it sends at once arrives together with the first.
   */
  async *stream<M extends Method>(
    method: M,
    request: Request<M>,
    signal?: AbortSignal,
    onOpen?: (send: (request: Request<M>) => void) => void,
  ): AsyncGenerator<Response<M>> {
    this.onRequest?.(method, request);
    const path = method.includes(".") ? `/${method}` : `/etcdserverpb.${method}`;
    const head = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
    const token = this.token && { token: this.token };
    const stream = this.#session.request({ ...head, te: "trailers", ...token }, signal && { signal });
    const headers: IncomingHttpHeaders = {};
    for (const event of ["response", "trailers"]) stream.on(event, (more) => Object.assign(headers, more));
    const send = (each: Request<M>): void => void stream.write(frameOf(encodeRequest(method, each)));
    stream.on("error", () => {}).cork();
    send(request);
    onOpen?.(send);
    stream.uncork();
    if (!signal) stream.end();
    let rest = Buffer.alloc(0);
    for await (const chunk of stream) {
      rest = Buffer.concat([rest, chunk]);
      for (let end = endOf(rest); end <= rest.length; end = endOf(rest)) {
        yield decodeResponse(method, rest.subarray(PREFIX_BYTES, end));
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

function frameOf(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/** Where the first message ends. */
const endOf = (bytes: Buffer): number =>
  bytes.length < PREFIX_BYTES ? Infinity : PREFIX_BYTES + bytes.readUInt32BE(1);

export async function isEtcdLeader(channel: EtcdChannel): Promise<boolean> {
  const { header, leader } = await channel.call("Maintenance/Status", {});
  return leader !== "0" && header?.memberId === leader;
}

class EtcdConnection implements Connection {
  #channel: EtcdChannel | undefined;

  async read(target: ServiceTarget, key: string): Promise<string | null> {
    const { kvs } = await this.#to(target).call("KV/Range", { key });
    return kvs[0]?.value ?? null;
  }

  write = (target: ServiceTarget, key: string, value: string) => this.#to(target).call("KV/Put", { key, value });

  isLeader = (target: ServiceTarget) => isEtcdLeader(this.#to(target));

  /** A read waits until the member has applied all that is committed. */
  isInSync = (target: ServiceTarget) => this.read(target, "drill:probe").then(() => true);

  version = async (target: ServiceTarget) => `etcd ${(await this.#to(target).call("Maintenance/Status", {})).version}`;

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
  commandOf: (key, value) => etcdctlText(value === undefined ? "KV/Range" : "KV/Put", { key, value }),
};
