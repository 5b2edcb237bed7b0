/** A gRPC client for every method that whitewater serves. It takes the messages' types from the server's own table. */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import type { EtcdContext } from "../../systems/whitewater/dist/etcd/context.js";
import { methodsOf } from "../../systems/whitewater/dist/etcd/serve.js";
import { authenticateRequest, authenticateResponse } from "../../systems/whitewater/dist/proto/auth.js";
import type { Message } from "../../systems/whitewater/dist/proto/message.js";
import { defer } from "../harness/cleanup.ts";
import type { Server } from "../harness/sweep.ts";
import { prefixed } from "../whitewater/load.ts";
import type { System } from "../whitewater/servers.ts";

type Types = Record<"request" | "answer", Message<unknown>>;

/** No handler is run, so none needs a context. Authenticate is served apart from the others. */
const BY_PATH: readonly (readonly [string, Types])[] = [
  ...methodsOf({ kv: {}, raft: {} } as EtcdContext),
  ["/etcdserverpb.Auth/Authenticate", { request: authenticateRequest, answer: authenticateResponse } as Types],
];

/** By names such as `KV/Range`. */
export const METHODS = new Map(BY_PATH.map(([path, types]) => [path.replace(/.*\./, ""), { path, ...types }]));

export type Reply = Readonly<Record<string, unknown>>;

export interface CallOptions {
  /** Keeps the stream open until this holds. Without it, the server ends the call. */
  readonly until?: ((replies: readonly Reply[]) => boolean) | undefined;
  readonly user?: string | undefined;
}

const TWO_WAY = new Set(["Watch/Watch", "Lease/LeaseKeepAlive"]);
const PREFIX_BYTES = 5;
const WINDOW_BYTES = 2 ** 30;

export class Client implements Server {
  readonly pid: number;
  readonly isPeer: boolean;
  /** By user. */
  readonly tokens = new Map<string, string>();
  /** The revision before the suite's data was written. */
  baseRevision = 0;
  readonly #session: ClientHttp2Session;

  constructor({ name, ports, pids }: System) {
    this.pid = pids()[0]!;
    this.isPeer = name === "etcd";
    const options = { settings: { initialWindowSize: WINDOW_BYTES }, maxSessionMemory: 1000 };
    this.#session = connect(`http://127.0.0.1:${ports[0]}`, options, (open) => open.setLocalWindowSize(WINDOW_BYTES));
    defer(() => this.#session.destroy());
  }

  async call<T = Reply>(method: string, request: object = {}): Promise<T> {
    return (await this.stream(method, [request]))[0] as T;
  }

  async revision(): Promise<number> {
    return (await this.call<{ header: { revision: number } }>("KV/Range", { key: "a" })).header.revision;
  }

  /** Rejects if the server refuses the call. */
  stream(method: string, requests: readonly object[], { until, user = "root" }: CallOptions = {}): Promise<Reply[]> {
    const { path, request, answer } = METHODS.get(method)!;
    const head = { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" };
    const stream = this.#session.request({ ...head, token: this.tokens.get(user) });
    stream[TWO_WAY.has(method) ? "write" : "end"](
      Buffer.concat(requests.map((each) => prefixed(request.encode(each)))),
    );
    const replies: Reply[] = [];
    return new Promise((resolve, reject) => {
      const onStatus = ({ "grpc-status": status = "0", "grpc-message": text }: IncomingHttpHeaders): void => {
        if (status !== "0") reject(new RangeError(`${this.isPeer ? "etcd" : "whitewater"}, ${method}: ${text}`));
      };
      const onData = splitMessages((message) => {
        replies.push(answer.decode(message) as Reply);
        if (!until?.(replies)) return;
        resolve(replies);
        stream.destroy();
      });
      stream.on("response", onStatus).on("trailers", onStatus).on("error", reject).on("data", onData);
      stream.on("end", () => resolve(replies));
    });
  }
}

function splitMessages(onMessage: (message: Buffer) => void): (chunk: Buffer) => void {
  let chunks: Buffer[] = [];
  let missing = PREFIX_BYTES;
  const endOf = (bytes: Buffer): number => PREFIX_BYTES + (bytes.length < PREFIX_BYTES ? 0 : bytes.readUInt32BE(1));
  return (chunk) => {
    chunks.push(chunk);
    missing -= chunk.length;
    if (missing > 0) return;
    let rest = Buffer.concat(chunks);
    for (; rest.length >= endOf(rest); rest = rest.subarray(endOf(rest)))
      onMessage(rest.subarray(PREFIX_BYTES, endOf(rest)));
    [chunks, missing] = [[rest], endOf(rest) - rest.length];
  };
}
