/** Imitations of the applications that Kubernetes' own tutorials run. */
import { request as httpRequest, type IncomingMessage, type ServerResponse } from "node:http";
import { commonLog, type Handler, serve } from "./serve.ts";
import { type BuiltInProgram, printError, printLine, UsageError } from "./types.ts";

interface Sample {
  readonly port: number;
  readonly greeting?: string;
  readonly handle: Handler;
}

const podName = (): string => process.env.HOSTNAME ?? "";

const text =
  (line: string): Handler =>
  (_, response) =>
    void response.end(line);

/** Sends the request to another server, and its answer back. */
function forward(server: URL, path: string, request: IncomingMessage, response: ServerResponse): void {
  const { method, headers } = request;
  const outgoing = httpRequest(server, { path, method, headers: { ...headers, host: server.host } }, (answer) => {
    response.writeHead(answer.statusCode ?? 502, answer.headers);
    answer.pipe(response);
  });
  outgoing.on("error", ({ message }) => {
    if (!response.headersSent) response.writeHead(502);
    response.end(`${message}\n`);
  });
  request.pipe(outgoing);
}

/** Keeps a core busy for a moment, so that an autoscaler has something to do. */
function compute(): string {
  let x = 0.0001;
  for (let i = 0; i <= 1_000_000; i++) x += Math.sqrt(x);
  return x > 0 ? "OK!" : "";
}

const samples: Readonly<Record<string, Sample>> = {
  "hello-app": {
    port: Number(process.env.PORT ?? 8080),
    greeting: `Server listening on port ${process.env.PORT ?? 8080}`,
    handle: ({ url }, response) => {
      printLine(`Serving request: ${url}`);
      response.end(`Hello, world!\nVersion: ${process.env.HELLO_APP_VERSION ?? "1.0"}.0\nHostname: ${podName()}\n`);
    },
  },
  "node-hello": {
    port: 8080,
    handle: ({ url }, response) => {
      printLine(`Received request for URL: ${url}`);
      response.end("Hello Kubernetes!");
    },
  },
  "hello-go-gke": { port: 80, handle: text('{"message":"Hello"}\n') },
  "hello-frontend": {
    port: 80,
    handle: (request, response) => forward(new URL("http://hello"), request.url ?? "/", request, response),
  },
  "hpa-example": {
    port: 80,
    handle: (request, response) => {
      const answer = compute();
      response.end(answer);
      printLine(commonLog(request, 200, answer.length));
    },
  },
  goproxy: {
    port: 8080,
    handle: (request, response) => {
      const url = URL.canParse(request.url ?? "") ? new URL(request.url ?? "") : undefined;
      if (url?.protocol === "http:") forward(url, `${url.pathname}${url.search}`, request, response);
      else response.writeHead(500).end("This is a proxy server. Does not respond to non-proxy requests.\n");
    },
  },
};

export const tutorialApp: BuiltInProgram = {
  run: async ([name = ""]) => {
    const sample = Object.hasOwn(samples, name) ? samples[name] : undefined;
    if (sample === undefined) throw new UsageError(`no such application; there are ${Object.keys(samples).join(", ")}`);
    const { port, greeting, handle } = sample;
    return await serve({
      ports: [port],
      onBindError: (refused, reason) => printError(`listen tcp :${refused}: bind: ${reason}`),
      onListening: () => greeting && printLine(greeting),
      handle,
    });
  },
};
