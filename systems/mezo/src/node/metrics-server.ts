/** Serves metrics on the same ports as mezod, in addition to the health port. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { HealthServer } from "@coracle/pod";

const MAX_CONNECTIONS = 16;
const REQUEST_MS = 5_000;

export interface MetricsServer {
  readonly port: number;
  close(): Promise<void>;
}

/** Rejects with Node.js's error if the port is in use. */
export async function serveMetrics(
  health: Pick<HealthServer, "handle">,
  { host, port, path }: { readonly host: string; readonly port: number; readonly path: string },
): Promise<MetricsServer> {
  const server = createServer({ requestTimeout: REQUEST_MS, headersTimeout: REQUEST_MS }, (request, response) => {
    // Serve only metrics here. Health checks stay on their own port.
    request.url = request.url?.split("?")[0] === path ? "/metrics" : "/";
    void health.handle(request, response);
  });
  server.maxConnections = MAX_CONNECTIONS;
  await once(server.listen(port, host), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
