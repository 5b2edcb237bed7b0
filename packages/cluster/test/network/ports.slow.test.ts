/** Programs in pods whose addresses are names for ports of 127.0.0.1. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, expect, test } from "vitest";
import { addressPlan } from "../../src/network/addresses.ts";
import { isSingleAddress } from "../../src/network/ports/detect.ts";
import { PortMap } from "../../src/network/ports/port-map.ts";
import { portToBind } from "../../src/network/ports/sockets.ts";
import { preloadEnvironment } from "../../src/network/preload/environment.ts";
import { tempDir } from "../temp-dir.ts";

const net = 99;
const plan = addressPlan(net);
const [a, b] = [plan.pods.at(0), plan.pods.at(1)];
const children: ChildProcess[] = [];
let map: PortMap;

beforeEach(() => {
  map = new PortMap({ dir: tempDir(), net });
});

afterEach(() => Promise.all(children.splice(0).map(kill)));

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill("SIGKILL")) await once(child, "exit");
}

const imports = `
  import dgram from "node:dgram"; import net from "node:net";
  import { once } from "node:events"; import { text } from "node:stream/consumers";
  const say = (value) => console.log(JSON.stringify(value));`;

/** Starts a program in the pod with this address. Resolves with the first thing that it says. */
async function inPod(podIp: string, program: string): Promise<{ child: ChildProcess; output: unknown }> {
  const env = preloadEnvironment({ plan: { ...plan, ports: map.location }, podIp, pod: {} });
  const args = ["--input-type=module", "-e", imports + program];
  const child = spawn(process.execPath, args, { env, stdio: ["ignore", "pipe", "inherit"] });
  children.push(child);
  for await (const line of createInterface(child.stdout)) return { child, output: JSON.parse(line) };
  throw new TypeError("the program ended without a word");
}

const server = `
  const server = net.createServer((s) => s.end(s.localAddress + ":" + s.localPort + " sees " + s.remoteAddress));
  say(await once(server.listen(80), "listening").then(() => server.address(), (error) => error.code));`;
const ask = (host: string) => `await text(net.connect(80, "${host}")).catch((error) => error.message)`;
const portOf = (address: string): number | undefined => map.portOf("tcp", { address, port: 80 });

test("with only 127.0.0.1, pods can listen on the same port, and see each other's addresses", async () => {
  const started = await Promise.all([inPod(a, server), inPod(b, server)]);
  expect(started.map(({ output }) => output)).toEqual([a, b].map((address) => ({ address, family: "IPv4", port: 80 })));
  const { output } = await inPod(
    b,
    `const socket = net.connect(80, "${a}");
     await once(socket, "connect");
     const ends = [socket.localAddress, socket.remoteAddress, socket.remotePort];
     say([ends, await text(socket), ${ask("localhost")}]);`,
  );
  expect(output).toEqual([[b, a, 80], `${a}:80 sees ${b}`, `${b}:80 sees ${b}`]);
  expect(await text(connect(portOf(a) as number, "127.0.0.1"))).toBe(`${a}:80 sees 127.0.0.1`);
});

test("a virtual address is in use while its process runs, is unreachable once killed, and is reusable", async () => {
  const { child } = await inPod(a, server);
  expect((await inPod(a, server)).output).toBe("EADDRINUSE");
  await kill(child);
  expect(portOf(a)).toBeUndefined();
  expect((await inPod(b, `say(${ask(a)})`)).output).toBe(`connect ECONNREFUSED ${a}:80`);
  await inPod(a, server);
  expect((await inPod(b, `say(${ask(a)})`)).output).toBe(`${a}:80 sees ${b}`);
});

test("closed and reset sockets leave only the listener's last port in the port map", async () => {
  await inPod(
    a,
    `const servers = [80, 0].map((port) => net.createServer((s) => s.on("error", () => {}).resume()).listen(port));
     await Promise.all(servers.map((server) => once(server, "listening")));
     const [one, other] = servers.map((server) => net.connect(server.address().port));
     await Promise.all([once(one, "connect"), once(other, "connect")]);
     one.destroy();
     other.resetAndDestroy();
     await Promise.all(servers.map((server) => once(server.close(), "close")));
     say("closed");
     setInterval(() => {}, 1000);`,
  );
  expect(readdirSync(map.location.dir)).toEqual([`tcp-${a}:80`]);
  expect(map.listener("tcp", { address: a, port: 80 })).toMatchObject({ isOpen: false });
});

test("datagrams carry virtual addresses, and a connected UDP socket gets ECONNREFUSED from a closed port", async () => {
  await inPod(
    a,
    `const socket = dgram.createSocket("udp4");
     socket.on("message", (_, { address, port }) => socket.send(address + ":" + port, port, address));
     socket.bind(53, () => say("bound"));`,
  );
  const { output } = await inPod(
    b,
    `const [plain, connected, refused] = [1, 2, 3].map(() => dgram.createSocket("udp4"));
     const heard = async (socket) => once(socket, "message").then(
       ([bytes, { address, port }]) => [String(bytes), address, port], (error) => error.code);
     plain.bind(7, () => plain.send("?", 53, "${a}"));
     connected.bind(8, () => connected.connect(53, "${a}", () => connected.send("?")));
     refused.connect(54, "${a}", () => refused.send("?"));
     say(await Promise.all([plain, connected, refused].map(heard)));`,
  );
  expect(output).toEqual([[`${b}:7`, a, 53], [`${b}:8`, a, 53], "ECONNREFUSED"]);
});

test("sweeping the port map removes a killed process's entries, unless the address is still in use", async () => {
  const [first, second] = await Promise.all([inPod(a, server), inPod(b, server), inPod(plan.pods.at(2), server)]);
  await Promise.all([kill(first.child), kill(second.child)]);
  map.sweep((address) => address === a);
  expect(readdirSync(map.location.dir).sort()).toEqual([`tcp-${a}:80`, `tcp-${plan.pods.at(2)}:80`]);
});

test("a node's address maps to the same port of the host", () => {
  expect([portOf(plan.node(0)), portOf(plan.services.at(0)), portOf(a)]).toEqual([80, undefined, undefined]);
});

test.each([
  [undefined, true, 0],
  [{ port: 4000, isOpen: false }, true, 4000],
  [{ port: 4000, isOpen: false }, false, 0],
  [{ port: 4000, isOpen: true }, true, 4000],
  [{ port: 4000, isOpen: true }, false, undefined],
])("given former listener %j (port is free: %s), a virtual address binds port %s", (former, isFree, port) => {
  expect(portToBind(former, () => isFree)).toBe(port);
});

test("CORACLE_SINGLE_ADDRESS=1 forces single-address mode, and an invalid value is refused", async () => {
  expect(await isSingleAddress({ CORACLE_SINGLE_ADDRESS: "1" })).toBe(true);
  await expect(isSingleAddress({ CORACLE_SINGLE_ADDRESS: "yes" })).rejects.toThrow(/CORACLE_SINGLE_ADDRESS is "yes"/);
});
