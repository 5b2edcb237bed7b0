/** Nodes encrypt their connections (BIP 324), and speak v1 with those that can't. */
import { randomBytes } from "node:crypto";
import { until } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { Transport, TransportFactory } from "../../src/p2p/net/transport.ts";
import type { PeerInfo } from "../../src/p2p/types.ts";
import type { RpcContext } from "../../src/rpc/context.ts";
import { createInvoke } from "../../src/rpc/invoke.ts";
import { networkMethods } from "../../src/rpc/methods/network.ts";
import { extend, makeBlock } from "./support/blocks.ts";
import { agree, emptyMempool, fastClock, PORT, provideTestNodes, type TestNode } from "./support/node.ts";
import { RawPeer } from "./support/raw-peer.ts";

const nodes = provideTestNodes();

const impatient = fastClock(20);

const ready = ({ network }: TestNode): readonly PeerInfo[] => network.peers().filter(({ isReady }) => isReady);
const protocols = (...of: readonly TestNode[]): string[] => of.flatMap(ready).map(({ protocol }) => protocol);

/** Also counts the connections to a host. */
function counting(transports: TransportFactory, counted: string): TransportFactory & { readonly dials: () => number } {
  let dials = 0;
  return {
    ...transports,
    dials: () => dials,
    dial: (host, ...more) => {
      if (host === counted) dials++;
      return transports.dial(host, ...more);
    },
  };
}

/** Changes one bit in the next chunk that arrives from a host after `spoil`. */
function noisy(transports: TransportFactory, from: string): TransportFactory & { spoil(): void } {
  let isDue = false;
  async function* changed(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      const copy = Buffer.from(chunk);
      if (isDue) copy[copy.length - 1]! ^= 1;
      isDue = false;
      yield copy;
    }
  }
  return {
    ...transports,
    spoil: () => {
      isDue = true;
    },
    dial: async (host, ...more) => {
      const transport = await transports.dial(host, ...more);
      if (host !== from) return transport;
      return Object.create(transport, { chunks: { value: changed(transport.chunks) } }) as Transport;
    },
  };
}

describe("two nodes", () => {
  it("sync over the v2 transport, and report the same session id", async () => {
    const a = await nodes.add();
    await extend(a.chain, 50);
    const b = await nodes.add([a.host]);
    await until(() => agree([a, b]), "in step");
    await extend(b.chain, 1);
    await until(() => agree([a, b]), "in step again");
    expect(protocols(a, b)).toEqual(["v2", "v2"]);
    expect(ready(a)[0]?.sessionId).toMatch(/^[0-9a-f]{64}$/);
    expect(ready(a)[0]?.sessionId).toBe(ready(b)[0]?.sessionId);
    expect([a, b].map(({ network }) => network.services)).toEqual([3081n, 3081n]);
  });

  it.each([
    [true, false, 2],
    [false, true, 1],
    [false, false, 1],
  ])("use v1 unless both support v2 (outbound: %s, inbound: %s), after %i connections", async (one, other, count) => {
    const a = await nodes.add([], { encrypts: other });
    await extend(a.chain, 20);
    const transports = counting(nodes.net.transports("10.0.0.2"), a.host);
    const b = await nodes.add([a.host], { encrypts: one, transports });
    await until(() => agree([a, b]), "in step");
    await extend(b.chain, 1);
    await until(() => agree([a, b]), "in step again");
    expect(protocols(a, b)).toEqual(["v1", "v1"]);
    expect(transports.dials()).toBe(count);
  });

  it("switch to v2 once the v1-only node restarts with v2", async () => {
    const old = await nodes.add([], { ...impatient, encrypts: false });
    const fresh = await nodes.add([old.host], impatient);
    await until(() => protocols(fresh)[0] === "v1", "connected");
    const replaced = await nodes.restart(old, [], impatient);
    await until(() => protocols(fresh)[0] === "v2", "connected again");
    await extend(replaced.chain, 1);
    await until(() => agree([fresh, replaced]), "in step");
  });

  it("reconnect after data was corrupted in transit, without discouraging the peer", async () => {
    const a = await nodes.add();
    const transports = noisy(nodes.net.transports("10.0.0.2"), a.host);
    const b = await nodes.add([a.host], { ...impatient, transports });
    await until(() => agree([a, b]) && protocols(b)[0] === "v2", "connected");
    const before = ready(b)[0]?.sessionId;
    transports.spoil();
    await extend(a.chain, 1);
    await until(() => agree([a, b]), "in step");
    expect([b.network.totals().messagesRefused, b.network.isDiscouraged(a.host)]).toEqual([1, false]);
    expect(ready(b)[0]?.sessionId).not.toBe(before);
  });
});

describe("a v2 peer", () => {
  it("is disconnected and discouraged for an invalid header", async () => {
    const node = await nodes.add();
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host, {}, "v2");
    raw.send({ command: "headers", headers: [{ ...makeBlock(node.chain.tip).header, bits: 0x1d00ffff }] });
    await until(() => raw.isClosed, "the connection ended");
    expect(node.network.isDiscouraged("10.9.9.9")).toBe(true);
  });

  it("that stalls during the key exchange is disconnected", async () => {
    const node = await nodes.add([], { timing: { handshakeMs: 200 } });
    const transport = await nodes.net.transports("10.9.9.9").dial(node.host, PORT, new AbortController().signal);
    transport.write(randomBytes(63));
    expect(nodes.net.connections).toBe(1);
    await until(() => nodes.net.connections === 0, "let go");
    expect(node.network.totals().messagesRefused).toBe(0);
  });
});

describe("JSON-RPC", () => {
  const ask = ({ network, chain }: TestNode, name: string, ...params: unknown[]): Promise<unknown> =>
    createInvoke({ network, chain, mempool: emptyMempool(), userAgent: "" } as unknown as RpcContext, networkMethods)(
      name,
      params,
      { signal: new AbortController().signal, wallet: undefined },
    );

  it("reports and selects the transport version as Bitcoin Core does", async () => {
    const a = await nodes.add();
    const b = await nodes.add([], { maxOutbound: 0 });
    const plain = await nodes.add([], { encrypts: false });
    expect(await ask(a, "getnetworkinfo")).toMatchObject({
      localservices: "0000000000000c09",
      localservicesnames: ["NETWORK", "WITNESS", "NETWORK_LIMITED", "P2P_V2"],
    });
    expect(await ask(plain, "getnetworkinfo")).toMatchObject({
      localservicesnames: ["NETWORK", "WITNESS", "NETWORK_LIMITED"],
    });
    const address = `${b.host}:${PORT}`;
    await expect(ask(plain, "addnode", address, "add", true)).rejects.toMatchObject({
      rpcCode: -8,
      message: "Error: v2transport requested but not enabled (see -v2transport)",
    });
    await ask(a, "addnode", address, "add", false);
    await until(() => ready(a).length === 1, "connected");
    expect(await ask(a, "getpeerinfo")).toMatchObject([{ transport_protocol_type: "v1", session_id: "" }]);
    await ask(a, "addnode", address, "remove");
    await ask(a, "disconnectnode", address);
    await until(() => a.network.peers().length === 0, "disconnected");
    await ask(a, "addnode", address, "onetry", true);
    await until(() => ready(a).length === 1, "connected again");
    const [{ sessionId }] = ready(a) as [PeerInfo];
    expect(await ask(a, "getpeerinfo")).toMatchObject([{ transport_protocol_type: "v2", session_id: sessionId }]);
  });
});
