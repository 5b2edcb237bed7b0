/** The thread that relays the traffic of all pods with a namespace, so that a busy API server does not delay it. */
import { setTimeout as delay } from "node:timers/promises";
import { parentPort } from "node:worker_threads";
import { answer, type Request } from "./calls.ts";
import { listenersIn } from "./listeners.ts";
import { type NamespaceSpec, PodNamespace } from "./pod-namespace.ts";

export interface RelayWarning {
  readonly key: number;
  readonly warning: string;
}

const POLL_MS = 100;

const namespaces = new Map<number, PodNamespace>();
const hostListeners = listenersIn("/proc/self/net");

/** A namespace fails to sync when its sandbox has just ended, which `closed` reports. */
const syncAll = () => Promise.allSettled([...namespaces.values()].map((each) => each.sync()));

const functions = {
  /** Resolves with the pid of the sandbox. */
  async open(key: number, spec: NamespaceSpec): Promise<number> {
    const warn = (warning: string) => parentPort?.postMessage({ key, warning } satisfies RelayWarning);
    const namespace = new PodNamespace(spec, hostListeners, warn);
    await namespace.open().catch(async (error: unknown) => {
      await namespace.close();
      throw error;
    });
    namespaces.set(key, namespace);
    return namespace.context.sandbox.pid;
  },
  async sync(key: number): Promise<void> {
    await namespaces.get(key)?.sync();
  },
  forwardedPort: async (key: number, port: number) => namespaces.get(key)?.ports.forwardedPort(port) ?? port,
  async close(key: number): Promise<void> {
    await namespaces.get(key)?.close();
    namespaces.delete(key);
  },
  /** Resolves when the sandbox has ended, for whatever reason, and its ports are free. */
  async closed(key: number): Promise<void> {
    await namespaces.get(key)?.context.sandbox.ended;
    await functions.close(key);
  },
};

export type RelayFunctions = typeof functions;

async function poll(): Promise<never> {
  for (;;) await Promise.all([syncAll(), delay(POLL_MS)]);
}

parentPort?.on("message", async (request: Request) => parentPort?.postMessage((await answer(functions, request))[0]));
void poll();
