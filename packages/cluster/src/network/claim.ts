/**
 * Claims a network 127.<net>.0.0/16 for a cluster. The claim is a listening socket. So it needs no file, works across
 * users and processes, and the kernel releases it however the process ends. On a machine that doesn't have these
 * addresses, they are virtual, and only mean something within one cluster. Then they must only differ within a process.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { addressPlan } from "./addresses.ts";
import { NetworkError, systemCode } from "./errors.ts";
import { isTranslated } from "./ports/translate.ts";

/** A port on the API server's address, different from the API's own. Nothing is served there. */
const LOCK_PORT = 6440;
const NETWORKS = 254;
const DEFAULT_NETWORK = 10;

export interface NetworkClaim {
  /** The second octet of the claimed 127.<net>.0.0/16. */
  readonly net: number;
  /** 53 if this process may bind it, otherwise 5353. */
  readonly dnsPort: number;
  /** The claim lasts while any process has this socket open. It does not listen if the machine lacks the address. */
  readonly lock: Server;
  /** Releases the network. Idempotent. */
  release(): Promise<void>;
}

export interface ClaimOptions {
  readonly preferred?: number | undefined;
  /** Whether the addresses will be virtual and mapped to ports of 127.0.0.1. */
  readonly isSingleAddress?: boolean;
}

/** The networks of this thread's clusters. */
const claimed = new Set<number>();

/**
 * Claims a network that no other cluster on this machine uses: `preferred` (default 10), or the next free one.
 * @throws NetworkError NoNetworkFree
 */
export async function claimNetwork(options: ClaimOptions = {}): Promise<NetworkClaim> {
  const first = options.preferred ?? DEFAULT_NETWORK;
  for (let offset = 0; offset < NETWORKS; offset++) {
    // Counts up from `first`, and wraps from 254 to 1.
    const net = 1 + ((first - 1 + offset) % NETWORKS);
    const claim = await tryClaim(net, options.isSingleAddress ?? false);
    if (claim) return claim;
  }
  throw new NetworkError(
    "NoNetworkFree",
    "every network from 127.1.0.0/16 to 127.254.0.0/16 belongs to a cluster; stop one",
  );
}

/** Undefined if another cluster has this network. */
async function tryClaim(net: number, isSingleAddress: boolean): Promise<NetworkClaim | undefined> {
  const { apiServer } = addressPlan(net);
  if (claimed.has(net) || isTranslated(apiServer)) return undefined;
  claimed.add(net);
  const lock = createServer((socket) => socket.destroy()).unref();
  try {
    await once(lock.listen({ host: apiServer, port: LOCK_PORT, exclusive: true }), "listening");
  } catch (error) {
    if (!isSingleAddress || systemCode(error) !== "EADDRNOTAVAIL") {
      claimed.delete(net);
      if (systemCode(error) === "EADDRINUSE") return undefined;
      const advice = "check that this process may listen on loopback";
      throw new NetworkError("NoNetworkFree", `cannot listen on ${apiServer}: ${advice}`, error);
    }
  }
  let released: Promise<void> | undefined;
  return {
    net,
    lock,
    dnsPort: isSingleAddress ? 53 : await dnsPortOf(net),
    release: () => (released ??= close(lock).then(() => void claimed.delete(net))),
  };
}

/** Ports below 1024 may require a privilege. The only reliable test is to bind one. */
async function dnsPortOf(net: number): Promise<number> {
  const probe = createSocket("udp4");
  try {
    probe.bind({ address: addressPlan(net).dns, port: 53, exclusive: true });
    await once(probe, "listening");
    return 53;
  } catch {
    return 5353;
  } finally {
    probe.close();
  }
}

async function close(server: Server): Promise<void> {
  if (!server.listening) return;
  server.close();
  await once(server, "close");
}
