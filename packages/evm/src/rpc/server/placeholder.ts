/** A placeholder HTTP server that answers 503 on the JSON-RPC ports while their thread restarts. */
import { createServer } from "node:http";
import { codes, errorBody, RpcError } from "../errors.ts";
import { errorText } from "./message.ts";

interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

const answer = errorText(
  null,
  errorBody(new RpcError(codes.unavailable, "JSON-RPC is starting again: try again in a second")),
);

/**
 * Answers every request with an error until the returned function is called. So clients learn immediately that they
 * should try again later, and load balancers choose another node.
 */
export async function servePlaceholder(addresses: readonly ListenAddress[]): Promise<() => Promise<void>> {
  const servers = await Promise.all(addresses.map(open));
  return async () => {
    await Promise.all(servers.map((close) => close()));
  };
}

async function open({ host, port }: ListenAddress): Promise<() => Promise<void>> {
  const server = createServer({ requestTimeout: 5_000 }, (request, response) => {
    request.resume();
    response.writeHead(503, { "content-type": "application/json", "retry-after": "1", connection: "close" });
    response.end(answer);
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(port, host, resolve);
  });
  return () =>
    new Promise((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
    });
}
