/** A real server behind a proxy that refuses what a managed service does. Applications reach the server itself. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { freePort, programIn } from "@coracle/testing";
import { onTestFinished } from "vitest";
import { encodeRequest } from "../../src/client/client.ts";
import { parseRedisUrl } from "../../src/redis/connection.ts";
import { RequestParser } from "../../src/resp/parser.ts";
import { startSource, VALKEY } from "./migration-source.ts";
import type { Service } from "./services.ts";

export const programOf = ({ isRedis6 }: Service) => (isRedis6 ? programIn("REDIS_6", "redis-server 6.2") : VALKEY);

function translate(service: Service, name: string, args: readonly Buffer[]): readonly (string | Buffer)[] {
  const { forbids, assumed = [], only, sections } = service;
  const isForbidden = [...forbids, ...assumed].some((each) => each === name || each === `${name} ${args[0]}`);
  if (isForbidden || (only && !only.includes(name))) return [`${name}-FORBIDDEN`];
  if (name === "COMMAND" && service.hasEmptyCommand) return ["KEYS", ""];
  if (name !== "INFO" || !sections) return [name, ...args];
  return [name, "none", ...sections.filter((section) => !args[0] || section === String(args[0]))];
}

function relay(service: Service, client: Socket, port: number): void {
  const [server, parser] = [connect({ port, host: "127.0.0.1", noDelay: true }), new RequestParser()];
  server.on("error", () => client.destroy()).pipe(client);
  client.on("error", () => {}).on("close", () => server.destroy());
  client.on("data", (chunk: Buffer) => {
    const requests: Buffer[] = [];
    parser.push(chunk);
    for (let next = parser.next(); next && "name" in next; next = parser.next())
      requests.push(encodeRequest(translate(service, next.name.toUpperCase(), next.args)));
    server.write(Buffer.concat(requests));
  });
}

/** It ends with the test. */
export async function startStandIn(service: Service, flags = "--notify-keyspace-events EA") {
  const proxy = createServer({ noDelay: true }, (client) => relay(service, client, server.port));
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const { port } = proxy.address() as AddressInfo;
  const cluster = `--cluster-enabled yes --cluster-port ${await freePort()} --cluster-announce-ip 127.0.0.1 --cluster-announce-port ${port}`;
  const server = await startSource(service.isCluster ? `${flags} ${cluster}` : flags, programOf(service));
  if (service.isCluster) {
    await server.run("cluster addslotsrange 0 16383");
    await server.says("cluster info", "cluster_state:ok");
  }
  const stopHeartbeat = service.heartbeat ? server.repeat((n) => [`set ${service.heartbeat} ${n}`]) : undefined;
  onTestFinished(async () => {
    await stopHeartbeat?.();
    proxy.close();
    await server[Symbol.asyncDispose]();
  });
  return { server, source: parseRedisUrl(`redis://127.0.0.1:${port}`) };
}
