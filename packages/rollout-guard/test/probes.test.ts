import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, it } from "vitest";
import { Probes } from "../src/driver/probes.ts";

it.each<[string, object, (socket: Socket) => void]>([
  ["is ready", { isPassing: true, isSilent: false }, (socket) => socket.end("HTTP/1.0 200 OK\r\n\r\n")],
  ["resets, as behind a mesh,", { isPassing: false, isSilent: false }, (socket) => socket.resetAndDestroy()],
  ["says nothing", { isPassing: false, isSilent: true }, () => {}],
])("a pod that %s has the result %j", async (_, result, answer) => {
  await using server = createServer((socket) => socket.on("data", () => answer(socket))).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { address: podIP, port } = server.address() as AddressInfo;
  const containers = [{ name: "kvstore", readinessProbe: { httpGet: { port } } }];
  const probes = new Probes();
  await probes.ask([{ metadata: { uid: "a" }, spec: { containers }, status: { podIP } }]);
  expect(probes.results.get("a")).toMatchObject(result);
});
