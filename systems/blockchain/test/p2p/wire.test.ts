import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import { P2pError } from "../../src/p2p/errors.ts";
import { LIMITS } from "../../src/p2p/limits.ts";
import { codecOf } from "../../src/p2p/wire/codecs.ts";
import { encodeFrame, type Frame, FrameDecoder } from "../../src/p2p/wire/frame.ts";
import { decodeMessage, encodeMessage, messageDecoder } from "../../src/p2p/wire/messages.ts";
import type { Message, MessageOf } from "../../src/p2p/wire/types.ts";
import { encodeTransaction } from "../../src/primitives/transaction.ts";

const { magic } = regtest;
const hash = (byte: number): Buffer => Buffer.alloc(32, byte);
const address = { host: "10.1.2.3", port: 2001, services: 9n };

const coinbase = regtest.genesis.transactions[0]!;
const witnessed = { ...coinbase, inputs: [{ ...coinbase.inputs[0]!, witness: [Buffer.from("ab", "hex")] }] };

const MESSAGES: readonly Message[] = [
  {
    command: "version",
    version: 70016,
    services: 9n,
    time: 1_700_000_000,
    receiver: address,
    sender: { host: "fd00::1", port: 1, services: 0n },
    nonce: 0xfedcba9876543210n,
    userAgent: "/test:1/",
    height: 7,
    relay: false,
  },
  { command: "verack" },
  { command: "wtxidrelay" },
  { command: "sendaddrv2" },
  { command: "sendheaders" },
  { command: "getaddr" },
  { command: "mempool" },
  { command: "ping", nonce: 1n },
  { command: "pong", nonce: 2n },
  { command: "addr", addresses: [{ ...address, time: 5 }] },
  {
    command: "addrv2",
    addresses: [
      { ...address, time: 5 },
      { host: "2001:db8::a:0:0:1", port: 9, services: 1n, time: 6 },
    ],
  },
  { command: "inv", items: [{ type: 1, hash: hash(1) }] },
  { command: "getdata", items: [{ type: 0x40000002, hash: hash(2) }] },
  { command: "notfound", items: [] },
  { command: "getheaders", version: 70016, locator: [hash(3), hash(4)], stop: hash(0) },
  { command: "getblocks", version: 70016, locator: [], stop: hash(9) },
  { command: "headers", headers: [regtest.genesis.header, regtest.genesis.header] },
  { command: "block", block: regtest.genesis },
  { command: "tx", transaction: witnessed },
  { command: "feefilter", feeRate: 1000n },
  { command: "sendcmpct", announce: true, version: 2n },
  {
    command: "cmpctblock",
    header: regtest.genesis.header,
    nonce: 0xfedcba9876543210n,
    shortIds: [1, 2 ** 48 - 1],
    prefilled: [
      { index: 0, transaction: coinbase },
      { index: 3, transaction: witnessed },
    ],
  },
  { command: "getblocktxn", hash: hash(5), indexes: [0, 1, 300, 65_535] },
  { command: "blocktxn", hash: hash(6), transactions: [coinbase, witnessed] },
  { command: "getcfilters", type: 0, start: 7, stop: hash(7) },
  { command: "cfilter", type: 0, block: hash(7), filter: Buffer.from("019dfca8", "hex") },
  { command: "getcfheaders", type: 0, start: 0, stop: hash(7) },
  { command: "cfheaders", type: 0, stop: hash(7), previous: hash(0), hashes: [hash(8), hash(9)] },
  { command: "getcfcheckpt", type: 0, stop: hash(7) },
  { command: "cfcheckpt", type: 0, stop: hash(7), headers: [hash(8)] },
];

const framesOf = (bytes: Buffer): Frame[] => [...messageDecoder(magic).push(bytes)];
const failure = (act: () => unknown): P2pError => {
  try {
    act();
  } catch (error) {
    if (error instanceof P2pError) return error;
  }
  throw expect.unreachable("no P2pError");
};

describe("P2P messages", () => {
  it.each(MESSAGES.map((message) => [message.command, message] as const))("%s survives a round trip", (_, message) => {
    const [frame, ...rest] = framesOf(encodeMessage(magic, message));
    expect(rest).toEqual([]);
    expect(decodeMessage(frame!)).toEqual(message);
  });

  it("are serialised byte for byte as in Bitcoin", () => {
    expect(encodeMessage(magic, { command: "verack" }).toString("hex")).toBe(
      `fabfb5da${Buffer.from("verack".padEnd(12, "\0")).toString("hex")}000000005df6e0e2`,
    );
    const ping = encodeMessage(magic, { command: "ping", nonce: 0x0102030405060708n });
    expect(ping.subarray(24).toString("hex")).toBe("0807060504030201");
  });

  it("of unknown commands are skipped", () => {
    expect(decodeMessage({ command: "merkleblock", payload: Buffer.alloc(3) })).toBeUndefined();
    expect(decodeMessage({ command: "constructor", payload: Buffer.alloc(3) })).toBeUndefined();
  });

  it("may have trailing bytes, as in later protocol versions", () => {
    const { payload } = framesOf(encodeMessage(magic, MESSAGES[0]!))[0]!;
    expect(decodeMessage({ command: "version", payload: Buffer.concat([payload, hash(0)]) })).toEqual(MESSAGES[0]);
  });

  it("with a transaction don't retain their trailing bytes in memory", () => {
    const payload = Buffer.concat([encodeTransaction(witnessed), Buffer.alloc(1_000_000)]);
    const message = decodeMessage({ command: "tx", payload }) as MessageOf<"tx">;
    expect(message).toEqual({ command: "tx", transaction: witnessed });
    expect(message.transaction.inputs[0]!.script.buffer.byteLength).toBeLessThan(100_000);
  });

  it("with more items than allowed are refused", () => {
    const items = Array.from({ length: LIMITS.inventory + 1 }, () => ({ type: 1, hash: hash(1) }));
    expect(failure(() => framesOf(encodeMessage(magic, { command: "inv", items }))).code).toBe("malformed");
    const headers = Array.from({ length: LIMITS.headers + 1 }, () => regtest.genesis.header);
    const payload = framesOf(encodeFrame(magic, "block", encodeMessage(magic, { command: "headers", headers })));
    expect(failure(() => decodeMessage({ command: "headers", payload: payload[0]!.payload.subarray(24) })).code).toBe(
      "misbehaving",
    );
  });

  it("with a transaction index too large for any block are malformed", () => {
    const payload = Buffer.concat([hash(5), Buffer.from("02fdffff00", "hex")]);
    expect(failure(() => decodeMessage({ command: "getblocktxn", payload })).code).toBe("malformed");
  });

  it("whose item count exceeds their payload are malformed", () => {
    const payload = Buffer.from("feffffff7f", "hex");
    expect(failure(() => decodeMessage({ command: "inv", payload })).code).toBe("malformed");
  });
});

describe("v1 message frames", () => {
  const bytes = Buffer.concat(MESSAGES.map((message) => encodeMessage(magic, message)));

  it("decode the same however the stream is chunked", async () => {
    const whole = framesOf(bytes);
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1, maxLength: 50 }), (sizes) => {
        const decoder = messageDecoder(magic);
        const frames: Frame[] = [];
        for (let at = 0, turn = 0; at < bytes.length; turn++) {
          const size = sizes[turn % sizes.length]!;
          frames.push(...decoder.push(Buffer.from(bytes.subarray(at, at + size))));
          at += size;
        }
        expect(frames).toEqual(whole);
        expect(decoder.heldBytes).toBe(0);
      }),
      { numRuns: 50 },
    );
  });

  it.each([
    ["another network", (frame: Buffer) => frame.writeUInt32LE(1, 0), "unsuitable"],
    ["a length above the command's limit", (frame: Buffer) => frame.writeUInt32LE(9, 16), "malformed"],
  ])("with %s end the connection", (_, spoil, code) => {
    const frame = encodeMessage(magic, { command: "ping", nonce: 1n });
    spoil(frame);
    expect(failure(() => framesOf(frame)).code).toBe(code);
  });

  it.each([
    ["a wrong checksum", (frame: Buffer) => frame.writeUInt32LE(1, 20)],
    ["a command with bytes after its NUL padding", (frame: Buffer) => frame.write("x", 15, "latin1")],
    ["an empty command", (frame: Buffer) => frame.fill(0, 4, 16)],
  ])("with %s are reported as invalid, and the next frame is still read", (_, spoil) => {
    const [wrong, right] = [1n, 2n].map((nonce) => encodeMessage(magic, { command: "ping", nonce })) as [
      Buffer,
      Buffer,
    ];
    spoil(wrong);
    const frames = framesOf(Buffer.concat([wrong, right]));
    expect(frames.map(({ fault }) => fault === undefined)).toEqual([false, true]);
  });

  it("allocate no memory for an announced length until the payload arrives", () => {
    const decoder = new FrameDecoder(magic);
    const header = encodeFrame(magic, "block", Buffer.alloc(4_000_000)).subarray(0, 24);
    expect([...decoder.push(header)]).toEqual([]);
    expect(decoder.heldBytes).toBe(0);
  });
});

describe("message decoders", () => {
  it("throw only P2pError on random payloads", async () => {
    const commands = fc.constantFrom(...MESSAGES.map(({ command }) => command));
    await fc.assert(
      fc.property(commands, fc.uint8Array({ maxLength: 300 }), (command, payload) => {
        try {
          decodeMessage({ command, payload: Buffer.from(payload) });
        } catch (error) {
          expect(error).toBeInstanceOf(P2pError);
        }
      }),
      { numRuns: 3000 },
    );
  });

  it("throw only P2pError on valid messages with corrupted bytes", async () => {
    const change = fc.tuple(fc.nat(), fc.integer({ min: 0, max: 255 }));
    await fc.assert(
      fc.property(
        fc.constantFrom(...MESSAGES),
        fc.array(change, { minLength: 1, maxLength: 6 }),
        (message, changes) => {
          const { payload } = framesOf(encodeMessage(magic, message))[0]!;
          const spoilt = Buffer.from(payload);
          if (spoilt.length > 0) for (const [at, value] of changes) spoilt[at % spoilt.length] = value;
          try {
            decodeMessage({ command: message.command, payload: spoilt });
          } catch (error) {
            expect(error).toBeInstanceOf(P2pError);
          }
        },
      ),
      { numRuns: 3000 },
    );
  });

  it("exist for every sample message", () => {
    expect(MESSAGES.filter(({ command }) => codecOf(command) === undefined)).toEqual([]);
  });
});
