/** Commands of Kubernetes' test image agnhost: `netexec`, `serve-hostname`, `liveness`, `pause` and others. */
import { createSocket } from "node:dgram";
import { parseArgs } from "node:util";
import { dial, resolveTarget } from "./dial.ts";
import { portOf } from "./echo-servers.ts";
import { pause } from "./pause.ts";
import { serve } from "./serve.ts";
import { type BuiltInProgram, printError, printLine, UsageError } from "./types.ts";

const hostname = (): string => process.env.HOSTNAME ?? "";

const printBindError = (port: number, reason: string): void => printError(`listen tcp :${port}: bind: ${reason}`);

/** The responses of `netexec` by path. */
const netexecPaths: Readonly<Record<string, (url: URL) => { readonly status?: number; readonly text: string }>> = {
  "/": () => ({ text: `NOW: ${new Date().toISOString()}` }),
  "/hostname": () => ({ text: hostname() }),
  "/hostName": () => ({ text: hostname() }),
  "/healthz": () => ({ text: "" }),
  "/echo": ({ searchParams }) => ({
    status: Number(searchParams.get("code") ?? 200),
    text: searchParams.get("msg") ?? "",
  }),
  "/header": () => ({ text: "" }),
};

/** Answers `hostname`, `clientip` and `echo TEXT`. */
function answerDatagrams(port: number): void {
  const socket = createSocket("udp4");
  socket.on("message", (message, { address, port: senderPort }) => {
    const [command = "", ...words] = message.toString().trim().split(" ");
    const answers: Readonly<Record<string, string>> = {
      hostname: hostname(),
      clientip: `${address}:${senderPort}`,
      echo: words.join(" "),
    };
    const answer = Object.hasOwn(answers, command.toLowerCase()) ? answers[command.toLowerCase()] : undefined;
    if (answer !== undefined) socket.send(answer, senderPort, address);
  });
  socket.on("error", ({ message }) => printError(`listen udp :${port}: ${message}`));
  // The HTTP server decides when the program ends.
  socket.bind(port).unref();
}

const HEALTHY_MS = 10_000;

const subcommands: Readonly<Record<string, (args: readonly string[]) => Promise<number>>> = {
  netexec: async (args) => {
    const options = {
      "http-port": { type: "string", default: "8080" },
      "udp-port": { type: "string", default: "8081" },
    } as const;
    const { values } = parseArgs({ args: [...args], options, strict: false });
    // -1 turns this server off.
    if (values["udp-port"] !== "-1") answerDatagrams(Number(values["udp-port"]));
    return await serve({
      ports: [Number(values["http-port"])],
      onBindError: printBindError,
      onListening: () => printLine(`Started HTTP server on port ${values["http-port"]}`),
      handle: (request, response) => {
        const url = new URL(request.url ?? "/", "http://pod");
        if (url.pathname === "/clientip") response.end(`${request.socket.remoteAddress}:${request.socket.remotePort}`);
        else {
          const { status = 200, text } = netexecPaths[url.pathname]?.(url) ?? {
            status: 404,
            text: "404 page not found\n",
          };
          response.writeHead(status, { "Content-Type": "text/plain; charset=utf-8" }).end(text);
        }
      },
    });
  },
  "serve-hostname": (args) => {
    const { values } = parseArgs({
      args: [...args],
      options: { port: { type: "string", default: "9376" } },
      strict: false,
    });
    return serve({
      ports: [Number(values.port)],
      onBindError: printBindError,
      handle: (_, response) => void response.end(hostname()),
    });
  },
  /** Is healthy for ten seconds. */
  liveness: () => {
    const started = Date.now();
    return serve({
      ports: [8080],
      onBindError: printBindError,
      handle: ({ url }, response) => {
        const age = Date.now() - started;
        if (url?.startsWith("/started")) response.end(`${age / 1000}s`);
        else if (url !== "/healthz") response.writeHead(404).end("404 page not found\n");
        else if (age > HEALTHY_MS) response.writeHead(500).end(`error: ${age / 1000}`);
        else response.end("ok");
      },
    });
  },
  "entrypoint-tester": async (args) => {
    printLine(`[${["/agnhost", "entrypoint-tester", ...args].join(" ")}]`);
    return 0;
  },
  pause: (args) => pause.run(args),
  connect: async (args) => {
    const options = { timeout: { type: "string", default: "0s" } } as const;
    const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true, strict: false });
    const [address = ""] = positionals;
    const socket = await dial(
      await resolveTarget(address.split(":")[0] ?? "", portOf(address)),
      Number.parseFloat(String(values.timeout)) * 1000,
    ).catch(
      ({ message }: Error) =>
        void printError(/timed out/.test(message) ? "TIMEOUT" : /refused/.test(message) ? "REFUSED" : "OTHER"),
    );
    socket?.destroy();
    return socket === undefined ? 1 : 0;
  },
};

export const agnhost: BuiltInProgram = {
  async run([name = "pause", ...args]) {
    const run = Object.hasOwn(subcommands, name) ? subcommands[name] : undefined;
    if (run === undefined)
      throw new UsageError(
        `unknown command "${name}" on the embedded cluster; there are ${Object.keys(subcommands).join(", ")}`,
      );
    return await run(args);
  },
};
