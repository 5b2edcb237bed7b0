/** Serves the dashboard on this machine only. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { CliError } from "../errors.ts";
import type { Dashboard } from "./dashboard.ts";
import { type PageFile, pageFiles, pageHeaders } from "./files.ts";
import { checkHost, checkOriginAndToken } from "./guard.ts";

const MAX_CONNECTIONS = 64;
/** For a request to arrive completely. */
const REQUEST_TIMEOUT_MS = 10_000;
const MAX_BODY_BYTES = 4_096;

/** What the server needs of the dashboard. */
export type DashboardApi = Pick<Dashboard, "show" | "injectFault" | "endFault" | "startDrill" | "endDrill" | "stop">;

type Body = Readonly<Record<string, unknown>>;

/** Refuses an empty name, with which a Kubernetes API path would address all objects of a kind. */
function requireName(value: unknown): string {
  if (typeof value === "string" && value !== "") return value;
  throw new CliError("The request does not name one.");
}

/** The POST handlers by path. Each gets the request's body and resolves with the response. */
const postHandlers: Readonly<Record<string, (dashboard: DashboardApi, body: Body) => unknown>> = {
  "/api/faults": async (dashboard, { action, namespace, pod, seconds }) => ({
    name: await dashboard.injectFault(String(action), requireName(namespace), requireName(pod), Number(seconds)),
  }),
  "/api/faults/end": (dashboard, { name }) => dashboard.endFault(requireName(name)),
  "/api/drills": (dashboard, { system, fault }) => dashboard.startDrill(String(system), String(fault)),
  "/api/drills/end": (dashboard) => dashboard.endDrill(),
};

export class DashboardServer {
  readonly #dashboard: DashboardApi;
  readonly #token: string;
  readonly #files: ReadonlyMap<string, PageFile>;
  readonly #server: Server;

  /** Throws CliError if the page has not been built. */
  constructor(dashboard: DashboardApi, token: string) {
    this.#dashboard = dashboard;
    this.#token = token;
    this.#files = pageFiles();
    this.#server = createServer(
      { requestTimeout: REQUEST_TIMEOUT_MS, headersTimeout: REQUEST_TIMEOUT_MS },
      (request, response) => void this.#answer(request, response),
    );
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  /** Resolves with the address to open. The token is in its fragment, which browsers don't send. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/#${this.#token}`;
  }

  async stop(): Promise<void> {
    await this.#dashboard.stop();
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = "", headers, url = "" } = request;
    const [pathname = "", query] = url.split("?", 2);
    const file = this.#files.get(pathname);
    const refusal = checkHost(headers) ?? (file ? undefined : checkOriginAndToken(headers, this.#token));
    if (refusal) return reply(response, refusal.status, { message: refusal.message });
    if (file && method === "GET")
      return void response.writeHead(200, { ...pageHeaders, "content-type": file.type }).end(file.content);
    if (pathname === "/api/rows" && method === "GET")
      return this.#stream(new URLSearchParams(query).get("view") ?? "", response);
    const call = Object.hasOwn(postHandlers, pathname) && method === "POST" ? postHandlers[pathname] : undefined;
    if (!call) return reply(response, 404, { message: "There is nothing here." });
    try {
      reply(response, 200, (await call(this.#dashboard, await bodyOf(request))) ?? {});
    } catch (error) {
      reply(response, 409, { message: (error as Error).message });
    }
  }

  /** One JSON object per line, until the page disconnects. */
  #stream(view: string, response: ServerResponse): void {
    response.writeHead(200, { ...pageHeaders, "content-type": "application/x-ndjson" });
    void this.#dashboard.show(view, response);
  }
}

async function bodyOf(request: IncomingMessage): Promise<Body> {
  let text = "";
  for await (const chunk of request.setEncoding("utf8")) {
    text += chunk;
    if (text.length > MAX_BODY_BYTES) throw new CliError("The request is too long.");
  }
  const body: unknown = JSON.parse(text || "{}");
  return typeof body === "object" && body !== null ? (body as Body) : {};
}

const reply = (response: ServerResponse, status: number, body: unknown): void =>
  void response
    .writeHead(status, { ...pageHeaders, "content-type": "application/json; charset=utf-8" })
    .end(JSON.stringify(body));
