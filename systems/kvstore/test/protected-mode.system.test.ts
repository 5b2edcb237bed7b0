/** Clients from public addresses and from outside the cluster. */
import { expect, it } from "vitest";
import { addressOfService } from "../src/node/external-addresses.ts";
import { resp, talk } from "./support/raw.ts";
import { startSolo } from "./support/solo-server.ts";

const send = (port: number, ...lines: string[]) =>
  talk(port, Buffer.concat([...lines, "QUIT"].map((line) => resp(...line.split(" ")))));

it("a public address is refused until there is a password", async () => {
  let passwords: string[] = [];
  await using solo = await startSolo({ isTrusted: () => false, passwords: () => passwords });
  const { port } = solo.server;
  for (const first of ["PING", "AUTH x", "AUTH default x", "HELLO 2 AUTH default x", "RESET"])
    expect(await send(port, first, "SET a 1"), first).toMatch(/\r\n-DENIED .*\r\n\+OK\r\n$/);
  passwords = ["secret"];
  expect(await send(port, "GET a", "AUTH secret", "GET a")).toMatch(/^-NOAUTH .*\r\n\+OK\r\n\$-1/);
});

it("the external port takes only users who have a password, whatever the source", async () => {
  await using solo = await startSolo({ externalPort: 0 });
  const { port, externalPort = 0 } = solo.server;
  await send(port, "ACL SETUSER open on nopass +@all", "ACL SETUSER app on >secret +@all");
  expect(await send(port, "AUTH open x", "PING")).toMatch(/^\+OK\r\n\+PONG/);
  expect(await send(externalPort, "AUTH open x", "PING")).toMatch(/^-WRONGPASS .*\r\n-DENIED/);
  expect(await send(externalPort, "AUTH app secret", "PING", "RESET", "PING")).toMatch(/PONG\r\n\+RESET\r\n-DENIED/);
});

it("a replica names its primary by the external address at the external port, and only there", async () => {
  await using solo = await startSolo(
    { externalPort: 0, passwords: () => ["secret"] },
    { externalAddress: (id) => ({ host: `${id}.outside.example`, port: 30_001 }) },
  );
  solo.log.become({ role: "replica", primary: "b" });
  const namesAt = async (port = 0) =>
    (await send(port, "AUTH secret", "ROLE", "INFO replication", "SET a 1")).match(/b\.\w+\.example/g);
  expect(await namesAt(solo.server.externalPort)).toEqual(Array(3).fill("b.outside.example"));
  expect(await namesAt(solo.server.port)).toEqual(Array(3).fill("b.kv.example"));
});

it.each([
  ["LoadBalancer", "", [], undefined],
  ["LoadBalancer", "", [{ ip: "203.0.113.1" }], { host: "203.0.113.1", port: 5555 }],
  ["LoadBalancer", "a.example", [{ ip: "203.0.113.1" }], { host: "a.example", port: 5555 }],
  ["NodePort", "nodes.example", [], { host: "nodes.example", port: 30_001 }],
  ["NodePort", "two words", [], undefined],
])("a %s with the host '%s' and %j is announced as %j", (type, host, ingress, expected) => {
  const service = {
    metadata: { annotations: { "coracle.dev/announce-host": host } },
    spec: { type, ports: [{ name: "client", port: 5555, nodePort: 30_001 }] },
    status: { loadBalancer: { ingress } },
  };
  expect(addressOfService(service, "client")).toEqual(expected);
});
