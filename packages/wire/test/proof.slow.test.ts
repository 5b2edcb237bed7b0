/** Members that share a secret are let in. Nobody else is, whatever they send. */
import { createPublicKey, generateKeyPairSync, sign, verify } from "node:crypto";
import { writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { WireError } from "../src/errors.ts";
import { type Frame, FrameParser, FrameType, frameHeader } from "../src/frame.ts";
import { type Answer, beginAccepting, beginDialling, type Step } from "../src/handshake.ts";
import { readSecrets, type WireEndpoint, type WireHandlers, type WireIdentity, type WireProof } from "../src/index.ts";
import { startEndpoint } from "./start-endpoint.ts";

const dir = tempDir(beforeEach, afterEach);

const OLD = "the-old-secret-of-this-cluster";
const NEW = "the-new-secret-of-this-cluster";
const knows = (...secrets: string[]): WireProof => ({ secrets: () => secrets });
const helloOf = (id: string) => ({ protocol: "t/1", cluster: "c", id });
const frame = ({ type, payload }: Answer): Frame => ({ type, channel: 0, payload });
const answerIn = ({ answer }: Step): Answer => {
  if (!answer) throw new RangeError("there is no answer");
  return answer;
};

/** A handshake of `a` with `b`, in which `on` may change each frame on its way. */
function shake(a: WireProof | undefined, b: WireProof | undefined, on = (sent: Answer, _n: number): Answer => sent) {
  const dialler = beginDialling(helloOf("a"), "b", a);
  const acceptor = beginAccepting(helloOf("b"), b);
  const sent = [dialler.first];
  const known: Record<string, Step["peer"]> = {};
  for (let n = 0; n < 4; n++) {
    const [side, take] = n % 2 === 0 ? (["b", acceptor] as const) : (["a", dialler.onReply] as const);
    const { answer, peer } = take(frame(on(sent[n] as Answer, n)));
    if (peer) known[side] = peer;
    if (!answer) break;
    sent.push(answer);
  }
  return { known, sent };
}

describe("authentication by a key per peer", () => {
  const makeKey = () => {
    const { publicKey, privateKey } = generateKeyPairSync("ed25519");
    return { id: publicKey.export({ format: "der", type: "spki" }).toString("hex"), privateKey };
  };
  const identityOf = ({ privateKey }: ReturnType<typeof makeKey>): WireIdentity => ({
    sign: (said) => sign(null, said, privateKey),
    isSignedBy: (peer, said, signature) =>
      verify(null, said, createPublicKey({ key: Buffer.from(peer, "hex"), format: "der", type: "spki" }), signature),
  });
  const [a, b, other] = [makeKey(), makeKey(), makeKey()];
  const meet = (dialling: WireProof | WireIdentity, accepting: WireProof | WireIdentity): Step["peer"][] => {
    const dialler = beginDialling(helloOf(a.id), b.id, dialling);
    const acceptor = beginAccepting(helloOf(b.id), accepting);
    const proof = answerIn(dialler.onReply(frame(answerIn(acceptor(frame(dialler.first))))));
    const last = acceptor(frame(proof));
    return [last.peer, dialler.onReply(frame(answerIn(last))).peer];
  };

  it("authenticates both sides", () => {
    expect(meet(identityOf(a), identityOf(b))).toEqual([
      { id: a.id, isProven: true },
      { id: b.id, isProven: true },
    ]);
  });

  it.each([
    ["a dialler that takes another's id", identityOf(other), identityOf(b)],
    ["an acceptor that takes another's id", identityOf(a), identityOf(other)],
    ["a dialler with a secret instead", knows(OLD), identityOf(b)],
  ])("refuses %s", (_, dialling, accepting) => {
    expect(() => meet(dialling, accepting)).toThrow(/its id is its own/);
  });

  it("refuses a peer that offers no proof", () => {
    const acceptor = beginAccepting(helloOf(b.id), identityOf(b));
    expect(() => acceptor(frame(beginDialling(helloOf(a.id), b.id, undefined).first))).toThrow(/not proven/);
  });
});

describe("the handshake", () => {
  it.each([
    ["the same secret", knows(OLD), knows(OLD)],
    ["the dialler has both the new and the old secret", knows(NEW, OLD), knows(OLD)],
    ["the acceptor has both the new and the old secret", knows(NEW), knows(OLD, NEW)],
  ])("authenticates both sides: %s", (_, a, b) => {
    const { known, sent } = shake(a, b);
    expect(known).toEqual({ a: { id: "b", isProven: true }, b: { id: "a", isProven: true } });
    const bytes = Buffer.concat(sent.map(({ payload }) => payload));
    expect([OLD, NEW].some((secret) => bytes.includes(secret))).toBe(false);
  });

  it.each([
    ["another secret", knows(NEW), knows(OLD), /other side has a different secret/],
    ["no secret at the dialler", undefined, knows(OLD), /not proven/],
    ["no secret at the acceptor", knows(OLD), undefined, /not proven/],
    ["members that require a secret but have none yet", knows(), knows(), /not proven/],
  ])("refuses %s", (_, a, b, message) => {
    expect(() => shake(a, b)).toThrow(message);
  });

  it("accepts a peer without a secret where that is allowed, but not one with a wrong secret", () => {
    const lenient = { ...knows(OLD), isRequired: () => false };
    const unproven = { a: { id: "b", isProven: false }, b: { id: "a", isProven: false } };
    expect(shake(undefined, lenient).known).toEqual(unproven);
    expect(shake(lenient, undefined).known).toEqual(unproven);
    expect(() => shake(knows(NEW), lenient)).toThrow(/other side has a different secret/);
  });

  it("fails when any byte of any of its frames is changed, cut off or added", async () => {
    const change = fc.record({
      at: fc.integer({ min: 0, max: 3 }),
      how: fc.constantFrom("flip", "cut", "add"),
      where: fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
      bits: fc.integer({ min: 1, max: 255 }),
    });
    await fc.assert(
      fc.property(change, ({ at, how, where, bits }) => {
        const tampered = (sent: Answer, n: number): Answer => {
          if (n !== at) return sent;
          const place = Math.floor(where * sent.payload.length);
          const payload = Buffer.concat([sent.payload, how === "add" ? Buffer.of(bits) : Buffer.alloc(0)]);
          if (how === "flip") payload[place] = (payload[place] as number) ^ bits;
          return { type: sent.type, payload: how === "cut" ? payload.subarray(0, place) : payload };
        };
        expect(() => shake(knows(OLD), knows(OLD), tampered)).toThrow(WireError);
      }),
      { numRuns: 500 },
    );
  });

  it("rejects a replayed or reflected proof", () => {
    const earlier = shake(knows(OLD), knows(OLD)).sent;
    for (const n of [1, 2, 3])
      expect(() => shake(knows(OLD), knows(OLD), (sent, at) => (at === n ? (earlier[n] as Answer) : sent))).toThrow(
        /other side has a different secret/,
      );
    const dialler = beginDialling(helloOf("a"), "b", knows(OLD));
    const challenge = { type: FrameType.challenge, payload: dialler.first.payload };
    expect(() => dialler.onReply(frame(challenge))).toThrow(/leads to a/);
    const named = beginDialling(helloOf("a"), "a", knows(OLD));
    const proof = answerIn(named.onReply(frame({ type: FrameType.challenge, payload: named.first.payload })));
    expect(() => named.onReply(frame({ type: FrameType.welcome, payload: proof.payload }))).toThrow(
      /other side has a different secret/,
    );
  });
});

const endpoint = (id: string, proof: WireProof | undefined, handlers: WireHandlers = {}, limits = {}) =>
  startEndpoint(id, { proof, handlers, limits });

const at = ({ port }: WireEndpoint, id = "b") => [{ id, host: "127.0.0.1", port }];

/**
 * A connection whose frames the test writes itself. `said` are the frames that it received. With `allowHalfOpen`, it
 * can still send after the other side has ended.
 */
async function stranger({ port }: WireEndpoint, allowHalfOpen = false) {
  const socket = connect({ port, host: "127.0.0.1", allowHalfOpen });
  onTestFinished(() => void socket.destroy());
  const said: Frame[] = [];
  const parser = new FrameParser(() => 1 << 20);
  socket.on("data", (chunk) => parser.push(chunk, (one) => said.push(one)));
  socket.on("error", () => {});
  await new Promise((resolve) => socket.once("connect", resolve));
  const say = ({ type, payload }: Answer) =>
    socket.write(Buffer.concat([frameHeader(type, 0, payload.length), payload]));
  return { socket, said, say };
}

describe("an endpoint with a secret", () => {
  it("connects to members, and tells both sides why a peer with another secret is refused", async () => {
    const refusals: string[] = [];
    const messages: string[] = [];
    const b = await endpoint("b", knows(OLD), {
      message: (from, payload) => messages.push(`${from} ${payload}`),
      refused: (address, reason) => refusals.push(`${address} ${reason.message}`),
    });
    const downs: string[] = [];
    const x = await endpoint("x", knows(NEW), { down: (_, reason) => downs.push(reason.message) });
    x.setPeers(at(b));
    await expect.poll(() => downs[0]).toMatch(/b refused this one: the other side has a different secret/);
    expect(refusals).toEqual([expect.stringMatching(/^127\.0\.0\.1 the other side has a different secret/)]);
    const a = await endpoint("a", knows(OLD));
    a.setPeers(at(b));
    await expect.poll(() => a.send("b", Buffer.from("hello"))).toBe(true);
    await expect.poll(() => messages).toEqual(["a hello"]);
    expect(refusals).toHaveLength(1);
  });

  it("ignores further messages from a refused peer", async () => {
    const heard: string[] = [];
    const note = (from: string) => void heard.push(from);
    const b = await endpoint("b", undefined, { up: note, message: note });
    const { socket, said, say } = await stranger(b, true);
    const hello = (cluster: string) => beginDialling({ ...helloOf("x"), cluster }, "b", undefined).first;
    say(hello("another"));
    await expect.poll(() => said.length).toBe(1);
    say(hello("c"));
    const isCutOff = () => socket.closed || !say({ type: FrameType.message, payload: Buffer.from("depose") });
    await expect.poll(isCutOff, { timeout: 10_000 }).toBe(true);
    expect(said.map(({ type }) => type)).toEqual([FrameType.refuse]);
    expect(heard).toEqual([]);
  });

  it("limits unauthenticated connections, and keeps room for members", async () => {
    const b = await endpoint("b", knows(OLD), {}, { maxHandshakes: 3 });
    const silent: Socket[] = [];
    for (let n = 0; n < 10; n++) silent.push((await stranger(b)).socket);
    await expect.poll(() => silent.filter(({ closed }) => !closed).length).toBe(3);
    const a = await endpoint("a", knows(OLD));
    a.setPeers(at(b));
    await expect.poll(() => a.isConnected("b")).toBe(true);
  });

  it("disconnects an unauthenticated peer once proof is required, and does not let it back in", async () => {
    let isRequired = false;
    const proven: unknown[] = [];
    const proof = { ...knows(OLD), isRequired: () => isRequired, dialled: (...seen: unknown[]) => proven.push(seen) };
    const b = await endpoint("b", proof, {}, { idleMs: 300 });
    const downs: string[] = [];
    const old = await endpoint("old", undefined, { down: (_, reason) => downs.push(reason.message) });
    old.setPeers(at(b));
    b.setPeers(at(old, "old"));
    await expect.poll(() => old.isConnected("b") && proven.at(-1)).toEqual(["old", false]);
    isRequired = true;
    await expect.poll(() => downs.at(-1)).toMatch(/b refused this one: .*not proven/);
    await expect.poll(() => old.isConnected("b")).toBe(false);
    const a = await endpoint("a", knows(OLD));
    b.setPeers(at(a, "a"));
    await expect.poll(() => proven.at(-1)).toEqual(["a", true]);
  });

  it("rereads the secret's file for each connection, and refuses all peers while it is invalid", async () => {
    const file = join(dir, "secret");
    expect(readSecrets(file)).toEqual([]);
    writeFileSync(file, "short\n");
    const reasons: string[] = [];
    const a = await endpoint("a", { secrets: () => readSecrets(file) }, { down: (_, e) => reasons.push(e.message) });
    const b = await endpoint("b", knows(OLD));
    a.setPeers(at(b));
    await expect.poll(() => reasons[0]).toMatch(/a secret is too short/);
    writeFileSync(file, `${NEW}\n${OLD}\n`);
    await expect.poll(() => a.isConnected("b")).toBe(true);
  });

  it("reads a file in UTF-16, but like earlier releases if they took it", () => {
    const file = join(dir, "secret");
    writeFileSync(file, `\ufeff${NEW}\r\n`, "utf16le");
    expect(readSecrets(file)).toEqual([NEW]);
    writeFileSync(file, `\ufeff${NEW}`, "utf16le");
    expect(readSecrets(file)).toEqual([Buffer.from(`\ufeff${NEW}`, "utf16le").toString()]);
  });
});
