/** Answers the liveness probes on the ports of a node that does not serve: a restart would only delay its work. */
import { once } from "node:events";
import { createServer } from "node:http";
import { pause } from "@coracle/base/async";
import { listenHost } from "@coracle/pod";
import { type HostPort, hostPort } from "../addresses.ts";
import type { OpenNodeOptions } from "../options.ts";

/** Well below the 20 s in which three liveness probes can fail. */
const SLOW_MS = 5_000;

export function peerAddresses({ settings, identity }: OpenNodeOptions): readonly HostPort[] {
  const { host, port } = hostPort(settings.nodeAddr);
  return identity.inKubernetes ? [{ host: listenHost(host), port }] : [];
}

export function webAddresses({ settings, identity }: OpenNodeOptions): readonly HostPort[] {
  const host = listenHost(settings.webHost ?? (identity.inKubernetes ? "0.0.0.0" : "127.0.0.1"));
  return settings.nodeIsWebServer ? [{ host, port: settings.webPort }] : [];
}

export const probedAddresses = (options: OpenNodeOptions): readonly HostPort[] => [
  ...peerAddresses(options),
  ...webAddresses(options),
];

/**
 * For opening a node's data. An upgrade may outlast the startup probe, and after a check or a repair, that probe has
 * passed already and gives no time at all.
 */
export async function answeringProbesIfSlow<T>(addresses: readonly HostPort[], open: () => Promise<T>): Promise<T> {
  const opening = open();
  const ended = new AbortController();
  const settled = Promise.allSettled([opening]).then(() => ended.abort());
  // If a port is taken, the node says so when it listens there itself.
  if (await pause(SLOW_MS, ended.signal))
    await whileAnsweringProbes(addresses, "This node opens its data.", () => settled).catch(() => undefined);
  return opening;
}

/** While `work` runs, answers all other requests at these addresses with 503 and the reason. */
export async function whileAnsweringProbes<T>(
  addresses: readonly HostPort[],
  reason: string,
  work: () => Promise<T>,
): Promise<T> {
  const servers = addresses.map((address) =>
    createServer(({ url = "" }, response) => {
      const success = url.endsWith("/health/live");
      response.writeHead(success ? 200 : 503, { "content-type": "application/json", connection: "close" });
      response.end(JSON.stringify({ success, data: null, error: success ? null : reason }));
    })
      // To a peer, an answer in HTTP would be a breach of its protocol.
      .on("clientError", (_, socket) => socket.destroy())
      .listen(address),
  );
  try {
    await Promise.all(servers.map((server) => once(server, "listening")));
    return await work();
  } finally {
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve).closeAllConnections())));
  }
}
