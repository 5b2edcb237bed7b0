/** The worker thread that tells peers "busy, not dead" while the main event loop is blocked (see `busy-signal.ts`). */
import type { Duplex } from "node:stream";
import { parentPort, workerData } from "node:worker_threads";
import { BUSY_SUFFIX, type BusyThreadData, type BusyThreadUpdate, sharedNow } from "./busy-signal.ts";
import { createEndpoint } from "./endpoint.ts";
import type { WireConnectModule, WireOptions, WirePeer } from "./options.ts";

const NOTHING = new Uint8Array(0);

const { protocol, cluster, id, tls, busy, hasProof, dueAt } = workerData as BusyThreadData;
let config: BusyThreadUpdate = { peers: [], keptPeers: [], secrets: [], isRequired: true };

const endpoint = createEndpoint({
  protocol,
  cluster,
  id: id + BUSY_SUFFIX,
  listen: false,
  connect: busy.connect && connectBy(busy.connect),
  tls,
  proof: hasProof ? { secrets: () => config.secrets, isRequired: () => config.isRequired } : undefined,
  // A peer that is busy itself accepts no connection, and must hear of this one soon after it is done.
  limits: { handshakeMs: busy.maxMs, retryMinMs: busy.everyMs, retryMaxMs: busy.everyMs },
  handlers: { up: (peer) => void (isBusy() && signal(peer)) },
});

function connectBy({ url, data }: WireConnectModule): WireOptions["connect"] {
  const loading: Promise<{ connect(peer: WirePeer, signal: AbortSignal, data: unknown): Promise<Duplex> }> = import(
    url
  );
  return async (peer, signal) => (await loading).connect(peer, signal, data);
}

const lateMs = (): number => Number(sharedNow() - Atomics.load(dueAt, 0));

function isBusy(): boolean {
  const ms = lateMs();
  return ms >= busy.everyMs && ms < busy.maxMs;
}

/** Sent as a request: earlier versions refuse an unknown request, but close the connection on an unknown message. */
function signal(peer: string): void {
  endpoint.request(peer, "busy", NOTHING, { timeoutMs: busy.maxMs }).catch(() => {});
}

let timer: NodeJS.Timeout | undefined;

function check(): void {
  clearTimeout(timer);
  if (isBusy()) {
    endpoint.setPeers(config.peers);
    for (const peer of config.peers) signal(peer.id);
  } else endpoint.setPeers(config.keptPeers);
  const untilLateMs = busy.everyMs - lateMs();
  timer = setTimeout(check, untilLateMs > 0 ? untilLateMs : busy.everyMs);
}

parentPort?.on("message", (update: BusyThreadUpdate | undefined) => {
  config = update ?? config;
  check();
});
check();
