/**
 * Members use TLS without anybody's certificates, and an attacker between them can neither read nor change anything.
 */
import { generateKeyPairSync, sign, verify } from "node:crypto";
import { connect, createServer, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { type Relay, startRelay } from "@coracle/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { acceptChannel, type Channel, dialChannel } from "../src/channel.ts";
import { type Frame, FrameParser, FrameType, frameHeader } from "../src/frame.ts";
import { type Answer, beginAccepting, beginDialling, type Step } from "../src/handshake.ts";
import { encodeHello } from "../src/hello.ts";
import type { WireEndpoint, WireIdentity, WireOptions, WireProof } from "../src/index.ts";
import { startEndpoint } from "./start-endpoint.ts";

const secret: WireProof = { secrets: () => ["the-secret-of-this-cluster"] };
const HOST = "127.0.0.1";

interface Member {
  readonly endpoint: WireEndpoint;
  readonly messages: string[];
  readonly downs: string[];
  /** Whether each connection that this member made was proven. */
  readonly proven: boolean[];
}

async function member(id: string, options: Partial<WireOptions> = {}): Promise<Member> {
  const [messages, downs, proven]: [string[], string[], boolean[]] = [[], [], []];
  const endpoint = await startEndpoint(id, {
    proof: { ...secret, dialled: (_, isProven) => proven.push(isProven) },
    handlers: {
      message: (_, bytes) => messages.push(bytes.toString()),
      down: (_, reason) => downs.push(reason.message),
    },
    ...options,
  });
  return { endpoint, messages, downs, proven };
}

/** Lets `from` reach `to` through this port. */
const lead = (from: Member, id: string, port: number): void => from.endpoint.setPeers([{ id, host: HOST, port }]);

async function relayTo(to: Member): Promise<Relay> {
  const relay = await startRelay(() => to.endpoint.port);
  onTestFinished(() => relay.stop());
  return relay;
}

async function talk(from: Member, to: Member, id: string): Promise<void> {
  await expect.poll(() => from.endpoint.send(id, Buffer.from("fire at dawn"))).toBe(true);
  await expect.poll(() => to.messages).toContain("fire at dawn");
}

describe("members with a secret", () => {
  it("send all traffic over TLS", async () => {
    const [a, b] = [await member("member-a"), await member("member-b")];
    const relay = await relayTo(b);
    lead(a, "member-b", relay.port);
    await talk(a, b, "member-b");
    const heard = relay.heard();
    expect(heard[0]).toBe(0x16);
    expect(heard.length).toBeGreaterThan(500);
    for (const word of ["fire", "member-a", "member-b", "t/1"]) expect(heard.includes(word)).toBe(false);
    expect(a.proven).toEqual([true]);
  });

  it("use plaintext if one has TLS turned off, and still authenticate each other", async () => {
    const [a, b, c] = [await member("a"), await member("b", { tls: false }), await member("c")];
    const relay = await relayTo(b);
    lead(a, "b", relay.port);
    await talk(a, b, "b");
    lead(b, "c", c.endpoint.port);
    await talk(b, c, "c");
    expect(relay.heard().includes("fire at dawn")).toBe(true);
    expect([...a.proven, ...b.proven]).toEqual([true, true]);
  });

  it("retry TLS after a connection that closed before the TLS handshake", async () => {
    const refusals: string[] = [];
    const handlers = { message: () => undefined, refused: (_: unknown, { message }: Error) => refusals.push(message) };
    const [a, b] = [await member("a"), await member("b", { handlers })];
    let isFirst = true;
    // As a NetworkPolicy does that does not know the new member's address yet.
    const server = createServer((near) => {
      near.on("error", () => {});
      if (isFirst) near.destroy();
      else near.pipe(connect({ port: b.endpoint.port, host: HOST })).pipe(near);
      isFirst = false;
    });
    await listen(server);
    lead(a, "b", portOf(server));
    await expect.poll(() => a.endpoint.isConnected("b")).toBe(true);
    expect([refusals, a.downs]).toEqual([[], ["the connection was closed before TLS began"]]);
  });

  it("interoperate with members of earlier versions, whose hello is unchanged", async () => {
    // Earlier versions sent a hello with these fields, and without a nonce if they did not know proofs.
    const before = '\x01{"protocol":"t/1","cluster":"c","id":"old","nonce":"n"}';
    expect(encodeHello({ protocol: "t/1", cluster: "c", id: "old", nonce: "n" }).toString()).toBe(before);
    const lenient = { ...secret, isRequired: () => false };
    const [old, b] = [await member("old", { proof: undefined }), await member("b", { proof: lenient })];
    lead(old, "b", b.endpoint.port);
    lead(b, "old", old.endpoint.port);
    await talk(old, b, "b");
    await talk(b, old, "old");
  });

  it("use TLS over a socket from a custom `connect`", async () => {
    const b = await member("b", { listen: false });
    const server = createServer((socket) => {
      socket.once("data", () => {
        socket.write("welcome");
        b.endpoint.accept(socket);
      });
    });
    await listen(server);
    const made: Socket[] = [];
    const upgrade = async (): Promise<Duplex> => {
      const socket = connect({ port: portOf(server), host: HOST });
      made.push(socket);
      socket.write("let me in");
      await new Promise((resolve) => socket.once("data", resolve));
      return socket;
    };
    const a = await member("a", { connect: upgrade });
    lead(a, "b", 1);
    await talk(a, b, "b");
    expect(a.proven).toEqual([true]);
    // An error of the socket below TLS only ends this connection.
    made[0]?.destroy(new RangeError("the network is gone"));
    await expect.poll(() => a.proven).toEqual([true, true]);
  });
});

const portOf = (server: Server): number => (server.address() as { port: number }).port;

async function listen(server: Server): Promise<void> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => {
    sockets.add(socket);
    socket.on("error", () => {});
  });
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
}

describe("a man in the middle", () => {
  it("can't terminate TLS towards both members", async () => {
    const [a, b] = [await member("a"), await member("b")];
    const server = createServer((near) => {
      acceptChannel(near, undefined, async ({ socket }) => {
        const dialled = dialChannel(connect({ port: b.endpoint.port, host: HOST }), new AbortController().signal);
        // `a` dials until the test ends, and `b` may be gone by then.
        const far = await dialled.catch(() => undefined);
        if (!far) return;
        for (const [from, to] of [
          [socket, far.socket],
          [far.socket, socket],
        ] as const)
          from.on("error", () => {}).pipe(to);
      });
    });
    await listen(server);
    lead(a, "b", portOf(server));
    await expect
      .poll(() => a.downs)
      .toContainEqual(expect.stringMatching(/b refused this one: .*has a different secret/));
    expect([a.endpoint.isConnected("b"), b.endpoint.isConnected("a")]).toEqual([false, false]);
  });

  /** Refuses TLS like a member of an earlier version, and forwards plain hellos after changing them. */
  async function downgrade(b: Member, change: (text: string) => string): Promise<number> {
    const refusal = Buffer.concat([frameHeader(FrameType.refuse, 0, 2), Buffer.from("no")]);
    const server = createServer((near) => {
      near.once("data", (first) => {
        if (first[0] === 0x16) {
          near.end(refusal);
          return;
        }
        const far = connect({ port: b.endpoint.port, host: HOST });
        far.on("error", () => {});
        const pass = (to: Socket) => (chunk: Buffer) =>
          new FrameParser(() => 1 << 20).push(chunk, ({ type, payload }) => {
            const changed = Buffer.from(change(payload.toString("latin1")), "latin1");
            to.write(Buffer.concat([frameHeader(type as FrameType, 0, changed.length), changed]));
          });
        near.on("data", pass(far));
        far.on("data", pass(near));
        pass(far)(first);
      });
    });
    await listen(server);
    return portOf(server);
  }

  it.each([
    ["relaying their handshake unencrypted", (text: string) => text, /both speak TLS, but something between them/],
    [
      "stripping the TLS flag from their hellos",
      (text: string) => text.replace(',"tls":true', ""),
      /has a different secret/,
    ],
  ])("can't downgrade them to plain text by %s", async (_, change, reason) => {
    const [a, b] = [await member("a"), await member("b")];
    lead(a, "b", await downgrade(b, change));
    await expect.poll(() => a.downs).toContainEqual(expect.stringMatching(reason));
    expect([a.endpoint.isConnected("b"), b.endpoint.isConnected("a")]).toEqual([false, false]);
  });
});

describe("channel binding: authentication", () => {
  const keys = { a: generateKeyPairSync("ed25519"), b: generateKeyPairSync("ed25519") };
  const identityOf = (id: "a" | "b"): WireIdentity => ({
    sign: (said) => sign(null, said, keys[id].privateKey),
    isSignedBy: (peer, said, signature) => verify(null, said, keys[peer as "a" | "b"].publicKey, signature),
  });
  const frame = ({ answer }: Step): Frame => ({ channel: 0, ...(answer as Answer) });
  /** Both ends of a handshake, each with the binding that it sees. */
  function shake(proofs: readonly (WireProof | WireIdentity)[], near: Buffer | undefined, far: Buffer | undefined) {
    const hello = (id: string) => ({ protocol: "t/1", cluster: "c", id });
    const { first, onReply } = beginDialling(hello("a"), "b", proofs[0], near);
    const accept = beginAccepting(hello("b"), proofs[1], far);
    return onReply(frame(accept(frame(onReply(frame(accept(frame({ answer: first }))))))));
  }

  it.each([
    ["a secret", [secret, secret]],
    ["keys", [identityOf("a"), identityOf("b")]],
  ])("by %s is valid only on the TLS connection that it was made for", (_, proofs) => {
    const [one, other] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
    expect(shake(proofs, one, one).peer).toEqual({ id: "b", isProven: true });
    expect(() => shake(proofs, one, other)).toThrow(/the other side/);
    expect(() => shake(proofs, one, undefined)).toThrow(/the other side/);
    expect(() => shake(proofs, undefined, one)).toThrow(/the other side/);
  });
});

describe("the acceptor", () => {
  /** Listens on a port, and collects the channels that `acceptChannel` makes of connections to it. */
  async function acceptor(): Promise<{ readonly port: number; readonly channels: Channel[] }> {
    const channels: Channel[] = [];
    const server = createServer((socket) => acceptChannel(socket, undefined, (channel) => channels.push(channel)));
    await listen(server);
    return { port: portOf(server), channels };
  }

  const secure = (socket: TLSSocket) => new Promise<void>((resolve) => socket.once("secureConnect", () => resolve()));

  it("gives each connection its own channel binding, even one that resumes a TLS session", async () => {
    const { port, channels } = await acceptor();
    const first = connectTls({ port, host: HOST, rejectUnauthorized: false });
    const session = new Promise<Buffer>((resolve) => first.once("session", resolve));
    await secure(first);
    await expect.poll(() => channels.length).toBe(1);
    first.resume();
    const again = connectTls({ port, host: HOST, rejectUnauthorized: false, session: await session });
    await secure(again);
    await expect.poll(() => channels.length).toBe(2);
    const bindings = channels.map(({ binding }) => binding?.toString("hex"));
    expect(bindings[0]).toHaveLength(64);
    expect(bindings[0]).not.toBe(bindings[1]);
    for (const socket of [first, again]) socket.destroy();
  });

  it("detects TLS from the first byte alone", async () => {
    const { port, channels } = await acceptor();
    // Send the dialler's first byte alone, and the rest only after it has arrived.
    const slow = createServer((near) => {
      const far = connect({ port, host: HOST, noDelay: true });
      near.once("data", (hello) => {
        far.write(hello.subarray(0, 1), () => setImmediate(() => far.write(hello.subarray(1))));
        near.pipe(far);
      });
      far.pipe(near);
    });
    await listen(slow);
    const dialled = await dialChannel(connect({ port: portOf(slow), host: HOST }), new AbortController().signal);
    await expect.poll(() => channels.length).toBe(1);
    expect(dialled?.binding).toHaveLength(32);
    expect(dialled?.binding).toEqual(channels[0]?.binding);
    dialled?.socket.destroy();
  });

  it("limits stalled TLS handshakes, in number and time", async () => {
    const b = await member("b", { limits: { maxHandshakes: 3, handshakeMs: 1000 } });
    const half = Buffer.from("160301020001", "hex");
    const sockets = Array.from({ length: 10 }, () => {
      const socket = connect({ port: b.endpoint.port, host: HOST });
      socket.on("error", () => {}).write(half);
      return socket;
    });
    await expect.poll(() => sockets.filter(({ closed }) => !closed).length).toBeLessThanOrEqual(3);
    await expect.poll(() => sockets.every(({ closed }) => closed), { timeout: 10_000 }).toBe(true);
    const a = await member("a");
    lead(a, "b", b.endpoint.port);
    await talk(a, b, "b");
  });
});
