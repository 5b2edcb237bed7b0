/**
 * Socket activation for the dashboard: listens on its port while the embedded cluster runs, and starts the server
 * process on the first connection. That process exits some time after the last page was closed.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { fileURLToPath } from "node:url";
import { CliError } from "../errors.ts";
import { createToken } from "./guard.ts";

const MAX_CONNECTIONS = 64;
/** How much time the process gets to end, and with it a drill. */
const GRACE_MS = 15_000;

export class LazyListener {
  readonly #token = createToken();
  readonly #server: Server;
  #child: ChildProcess | undefined;
  /** The port at which the process listens. */
  #port: Promise<number> | undefined;

  constructor() {
    this.#server = createServer((socket) => void this.#forward(socket));
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  /** Resolves with the address to open. */
  async open(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/#${this.#token}`;
  }

  async close(): Promise<void> {
    this.#server.close();
    const child = this.#child;
    if (!child) return;
    const ended = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGTERM");
    const timer = setTimeout(() => child.kill("SIGKILL"), GRACE_MS);
    await ended;
    clearTimeout(timer);
  }

  async #forward(socket: Socket): Promise<void> {
    socket.on("error", () => socket.destroy());
    try {
      this.#port ??= this.#start();
      const inner = connect(await this.#port, "127.0.0.1");
      pipeline(socket, inner, socket, () => undefined);
    } catch {
      socket.destroy();
    }
  }

  #start(): Promise<number> {
    const child = fork(fileURLToPath(new URL("./process.js", import.meta.url)));
    this.#child = child;
    return new Promise((resolve, reject) => {
      const ended = (): void => {
        this.#child = undefined;
        this.#port = undefined;
        reject(new CliError("The dashboard has ended."));
      };
      child.once("message", (port) => resolve(Number(port)));
      child.once("exit", ended);
      // No process can be started. Without this handler, the error would end the cluster.
      child.on("error", ended);
      // The callback takes the error if the process has ended already.
      child.send(this.#token, () => undefined);
    });
  }
}
