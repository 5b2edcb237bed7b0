/** Answers the liveness probes on the ports of a node that does not serve: a restart would only delay its repair. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { HostPort } from "../addresses.ts";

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
    }).listen(address),
  );
  try {
    await Promise.all(servers.map((server) => once(server, "listening")));
    return await work();
  } finally {
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve).closeAllConnections())));
  }
}
