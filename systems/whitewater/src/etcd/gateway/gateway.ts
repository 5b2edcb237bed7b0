/** Serves HTTP requests on etcd's port that are not gRPC: calls as JSON, and a few pages. */
import type { RequestGuard } from "@coracle/pod";
import type { ClientConnection } from "../../auth/caller.ts";
import { grpc } from "../../refusals.ts";
import type { MemberContext } from "../context.ts";
import type { Methods } from "../grpc.ts";
import type { ServerCall } from "../http2/call.ts";
import type { Exchange, HttpHeaders } from "../http2/exchange.ts";
import { JsonCall } from "./json-call.ts";
import { pageAt } from "./pages.ts";
import { methodAt } from "./paths.ts";
import { errorJson, httpStatusFor } from "./responses.ts";

export interface GatewayOptions {
  readonly context: MemberContext;
  readonly methods: Methods;
  /** Passes a call to its method. */
  readonly open: (call: ServerCall, client: ClientConnection) => void;
  /** Keeps web pages of other sites out. */
  readonly guard: RequestGuard;
  /** Limit for one message. The same message may be longer as JSON. */
  readonly maxMessageBytes: number;
}

/** Base64 turns three bytes into four. The rest is for names and white space. */
const jsonBytes = (messageBytes: number): number => 2 * messageBytes;

const jsonType = { "content-type": "application/json" };
const textType = { "content-type": "text/plain; charset=utf-8" };

/** `client` is what is known about the exchange's connection. */
export function gateway(options: GatewayOptions): (exchange: Exchange, client: ClientConnection) => void {
  const { context, guard, methods } = options;
  const limits = { maxBytes: jsonBytes(options.maxMessageBytes), onFault: context.onFault };

  function call(exchange: Exchange, client: ClientConnection, path: string): void {
    const method = methods.get(path);
    if (method === undefined) refuse(exchange, grpc.notFound, "Not Found");
    else if (exchange.method !== "POST") refuse(exchange, grpc.unimplemented, "Method Not Allowed");
    else {
      const jsonCall = new JsonCall(exchange, path, method, limits);
      exchange.handler = jsonCall;
      options.open(jsonCall, client);
    }
  }

  async function page(exchange: Exchange): Promise<void> {
    const [path = "", query = ""] = exchange.target.split("?", 2);
    if (exchange.method !== "GET") return respond(exchange, 405, "Method Not Allowed\n", { ...textType, allow: "GET" });
    const found = await pageAt(path, new URLSearchParams(query), context);
    if (found === undefined) respond(exchange, 404, "404 page not found\n");
    else respond(exchange, found.status, found.text, { "content-type": found.type });
  }

  return (exchange, client) => {
    const refused = guard({ method: exchange.method, headers: Object.fromEntries(exchange.headers) });
    if (refused !== undefined) return respond(exchange, refused.status, `${refused.message}\n`);
    const [path = "/"] = exchange.target.split("?", 1);
    const method = methodAt(path);
    if (method !== undefined) return call(exchange, client, method);
    page(exchange).catch((error: unknown) => {
      context.onFault(error);
      respond(exchange, 500, "Internal Server Error\n");
    });
  };
}

const refuse = (exchange: Exchange, code: number, message: string): void =>
  respond(exchange, httpStatusFor(code), errorJson(code, message), jsonType);

function respond(exchange: Exchange, status: number, text: string, headers: HttpHeaders = textType): void {
  const body = Buffer.from(text);
  exchange.begin(status, { ...headers, "content-length": String(body.length) });
  exchange.end(body);
}
