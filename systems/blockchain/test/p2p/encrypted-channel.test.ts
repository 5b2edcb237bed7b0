import { randomBytes } from "node:crypto";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import { P2pError } from "../../src/p2p/errors.ts";
import { EncryptedChannel } from "../../src/p2p/v2/encrypted-channel.ts";
import { InboundChannel } from "../../src/p2p/v2/inbound-channel.ts";
import { createKeyPair, type SessionKeys, sessionKeys } from "../../src/p2p/v2/keys.ts";
import { PacketSealer } from "../../src/p2p/v2/packets.ts";
import type { Channel } from "../../src/p2p/wire/channel.ts";
import { encodeFrame, type Frame } from "../../src/p2p/wire/frame.ts";
import { checkPacketVector, type PacketVector } from "./support/packet-vectors.ts";

const { magic } = regtest;
const EMPTY = Buffer.alloc(0);

/** One end of a connection in memory. */
interface End {
  readonly channel: Channel;
  readonly frames: Frame[];
  /** What the channel has written since it was last taken. */
  take(): Buffer;
  receive(bytes: Buffer): void;
}

function endOf(open: (write: (bytes: Buffer) => void) => Channel): End {
  const written: Buffer[] = [];
  const frames: Frame[] = [];
  const channel = open((bytes) => written.push(bytes));
  return {
    channel,
    frames,
    take: () => Buffer.concat(written.splice(0)),
    receive: (bytes) => void frames.push(...channel.receive(bytes)),
  };
}

const dialling = (garbage?: Buffer): End =>
  endOf((write) => new EncryptedChannel({ magic, write, isInitiator: true, ...(garbage && { garbage }) }));
const accepting = (): End => endOf((write) => new InboundChannel({ magic, write }));

/** Passes bytes in both directions, cut into pieces of these sizes, until nobody has anything to say. */
function talk(a: End, b: End, sizes: readonly number[] = [100_000]): void {
  let turn = 0;
  const pass = (bytes: Buffer, to: End): boolean => {
    for (let at = 0; at < bytes.length; turn++) {
      const size = sizes[turn % sizes.length] as number;
      to.receive(Buffer.from(bytes.subarray(at, at + size)));
      at += size;
    }
    return bytes.length > 0;
  };
  while ([pass(a.take(), b), pass(b.take(), a)].includes(true));
}

function pair(): readonly [End, End] {
  const ends = [dialling(), accepting()] as const;
  talk(...ends);
  return ends;
}

const failure = (act: () => unknown): P2pError => {
  try {
    act();
  } catch (error) {
    if (error instanceof P2pError) return error;
  }
  throw expect.unreachable("no P2pError");
};

/** The other end by hand: a peer that dialled `end` and does what the test wants. */
function byHand(end: End): { readonly keys: SessionKeys; readonly sealer: PacketSealer } {
  const own = createKeyPair();
  end.receive(Buffer.from(own.publicKey));
  const keys = sessionKeys(own, end.take().subarray(0, 64), true, magic);
  return { keys, sealer: new PacketSealer(keys.send) };
}

// Two rows of BIP 324's packet_encoding_test_vectors.csv. One is the last packet before a change of keys, and one comes
// after two changes.
const VECTORS: readonly PacketVector[] = [
  {
    in_idx: "223",
    in_priv_ours: "c0f15820459f64d98e5c48681d13340572c574533dd9f7161b85fcc8224fdf30",
    in_ellswift_ours:
      "682871104d694baca8b9c7990ae6288f49e1ff4feb21dd5cffad67db7752fdfb6c3608d6996c54be04b35feef037da09ee4d9dca2363b343bc2d4f6d0ea609da",
    in_ellswift_theirs:
      "56bd0c06f10352c3a1a9f4b4c92f6fa2b26df124b57878353c1fc691c51abea77c8817daeeb9fa546b77c8daf79d89b22b0e1b87574ece42371f00237aa9d83a",
    in_initiating: "0",
    in_contents:
      "7e0e78eb6990b059e6cf0ded66ea93ef82e72aa2f18ac24f2fc6ebab561ae557420729da103f64cecfa20527e15f9fb669a49bbbf274ef0389b3e43c8c44e5f60bf2ac38e2b55e7ec4273dba15ba41d21f8f5b3ee1688b3c29951218caf847a97fb50d75a86515d445699497d968164bf740012679b8962de573be941c62b7ef",
    in_multiply: "1",
    in_aad: "",
    in_ignore: "1",
    mid_send_garbage_terminator: "8461c1dc173be7e6a2316d09710ebd8d",
    mid_recv_garbage_terminator: "dfa2d33623fe80e2347999e6de0f96fd",
    out_session_id: "279a96e6ce08e5074608fcad77d6a78f90c8b618a4520575435b1a37b1c56df9",
    out_ciphertext: "",
    out_ciphertext_endswith:
      "5afbd61f6e989833df2f12ff70c98f1a20ebe84acba2a05429cc6a57238dba87cdc432474f378889b2d0e95ade9f892eb1a1f6b03b73f903682476537f653f738f7a9f1cc9856ed75f3d69122bdeb00af48e66a64872f639a67fc109ee5ca124d0ee183da3c2b8f2da828850b50976b491f1add78d7f01e07565570621266852",
  },
  {
    in_idx: "448",
    in_priv_ours: "96cb391886681d1d3e23948e51987771a8ec3001b640c18fb994a855cea66b6e",
    in_ellswift_ours:
      "ffffffffffffffffffffffffffffffffffffffffffffffffffffffffdde3a077a6fd73711a27250c439ba78ef63d89cd0918c0a0a75f301ed96aa2a43ecf3f61",
    in_ellswift_theirs:
      "ffffffffffffffffffffffffffffffffffffffffffffffffffffffffa7730be30000000000000000000000000000000000000000000000000000000000000000",
    in_initiating: "1",
    in_contents:
      "00cf68f8f7ac49ffaa02c4864fdf6dfe7bbf2c740b88d98c50ebafe32c92f3427f57601ffcb21a3435979287db8fee6c302926741f9d5e464c647eeb9b7acaeda46e00abd7506fc9a719847e9a7328215801e96198dac141a15c7c2f68e0690dd1176292a0dded04d1f548aad88f1aebdc0a8f87da4bb22df32dd7c160c225b843e83f6525d6d484f502f16d923124fc538794e21da2eb689d18d87406ecced5b9f92137239ed1d37bcfa7836641a83cf5e0a1cf63f51b06f158e499a459ede41c",
    in_multiply: "1",
    in_aad: "",
    in_ignore: "0",
    mid_send_garbage_terminator: "7bf55f6b58f73cdff19ee3292607239f",
    mid_recv_garbage_terminator: "d121874372c61a48fd87da6d01d89da4",
    out_session_id: "e9515794acced50e0550a3ebd95c170d2abd48b5f23fccca73bc597f00c88cf2",
    out_ciphertext: "",
    out_ciphertext_endswith:
      "33953941be2682da1c6d1b167cbf180d7cb8159c94c6ea1c52356716f1057af4df53321f18894c285f7b2fd85b2edc44a13c9295f310962fdfc8d944bd77c5500b10ca68ca5d0977d19d183a7def742c41cfeee763dc09ef985c96ab6e74e464f66992f752c9368e42082ad338705062ddfcad4ca1c9c54004b9345d8df25953",
  },
];

describe("the v2 transport (BIP 324)", () => {
  it.each(VECTORS.map((row) => [row.in_idx, row] as const))("matches the BIP's test vector %s", (_, row) =>
    checkPacketVector(row),
  );

  it("delivers messages both ways with any chunking and garbage, and across rekeying", async () => {
    const message = fc.record({
      command: fc.constantFrom("ping", "tx", "block", "addrv2", "version", "wtxidrelay", "something"),
      payload: fc.uint8Array({ maxLength: 600 }).map((bytes) => Buffer.from(bytes)),
    });
    await fc.assert(
      fc.property(
        fc.array(message, { maxLength: 30 }),
        fc.array(fc.integer({ min: 1, max: 5000 }), { minLength: 1, maxLength: 20 }),
        fc.constantFrom(0, 1, 4095),
        fc.constantFrom(1, 20),
        (messages, sizes, garbageBytes, repeats) => {
          const ends = [dialling(randomBytes(garbageBytes)), accepting()] as const;
          ends[0].channel.send("version", Buffer.from("early"));
          talk(...ends, sizes);
          const all = Array.from({ length: repeats }, () => messages).flat();
          for (const { channel } of ends) for (const { command, payload } of all) channel.send(command, payload);
          talk(...ends, sizes);
          expect(ends[1].frames).toEqual([{ command: "version", payload: Buffer.from("early") }, ...all]);
          expect(ends[0].frames).toEqual(all);
        },
      ),
      { numRuns: 20 },
    );
  });

  it("has the same session id on both sides after the handshake", () => {
    const [a, b] = [dialling(), accepting()];
    expect([a.channel.protocol, b.channel.protocol, a.channel.sessionId]).toEqual([
      "detecting",
      "detecting",
      undefined,
    ]);
    talk(a, b);
    expect([a.channel.protocol, b.channel.protocol]).toEqual(["v2", "v2"]);
    expect(a.channel.sessionId).toHaveLength(32);
    expect(a.channel.sessionId).toEqual(b.channel.sessionId);
    expect(pair()[0].channel.sessionId).not.toEqual(a.channel.sessionId);
  });

  it("encrypts the payload, and needs three bytes less than v1 for a ping", () => {
    const [a] = pair();
    a.channel.send("ping", Buffer.from("12345678"));
    const bytes = a.take();
    expect(bytes.includes("1234")).toBe(false);
    expect(bytes.length).toBe(encodeFrame(magic, "ping", Buffer.alloc(8)).length - 3);
  });

  it("fails if any byte is altered in transit", async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.integer({ min: 1, max: 255 }), (place, change) => {
        const [a, b] = pair();
        a.channel.send("ping", Buffer.alloc(8));
        a.channel.send("tx", Buffer.alloc(100));
        const bytes = a.take();
        bytes[place % bytes.length]! ^= change;
        // A changed length may announce more than is there. Then the channel waits, and the next bytes show the change.
        const error = failure(() => {
          for (let i = 0; i < 6; i++) b.receive(i === 0 ? bytes : Buffer.alloc(1_000_000));
        });
        expect(error.code).toBe("malformed");
        expect(b.frames.length).toBeLessThan(2);
      }),
      { numRuns: 25 },
    );
  });

  it("fails if the handshake's garbage is altered in transit", () => {
    const [a, b] = [dialling(Buffer.alloc(50)), accepting()];
    const first = a.take();
    first[80]! ^= 1;
    b.receive(first);
    a.receive(b.take());
    expect(failure(() => b.receive(a.take())).message).toContain("changed on the way");
  });

  it("skips decoy packets and unknown message types", () => {
    const b = accepting();
    const { keys, sealer } = byHand(b);
    const decoy = { isDecoy: true };
    const garbage = randomBytes(7);
    b.receive(Buffer.concat([garbage, keys.sendTerminator]));
    b.receive(sealer.seal(EMPTY, randomBytes(50), { ...decoy, associated: garbage }));
    expect(b.channel.protocol).toBe("detecting");
    b.receive(sealer.seal(EMPTY, Buffer.from("a later version")));
    expect(b.channel.protocol).toBe("v2");
    const noText = Buffer.concat([Buffer.of(0), Buffer.alloc(12, 7)]);
    const unknown = [EMPTY, Buffer.of(29), Buffer.of(255, 1), Buffer.of(0, 112), Buffer.alloc(13), noText];
    for (const contents of unknown) b.receive(sealer.seal(EMPTY, contents));
    b.receive(sealer.seal(EMPTY, Buffer.from("\u0012decoyed", "latin1"), decoy));
    b.receive(sealer.seal(EMPTY, Buffer.from("\0ping\0\0\0\0\0\0\0\0long", "latin1")));
    b.receive(sealer.seal(EMPTY, Buffer.from("\u0012short", "latin1")));
    const known = b.frames.filter(({ fault }) => fault === undefined);
    expect(known.map(({ command, payload }) => `${command} ${payload}`)).toEqual(["ping long", "ping short"]);
    expect(b.frames).toHaveLength(known.length + unknown.length);
  });

  it("accepts at most 4095 bytes of garbage", () => {
    const b = accepting();
    const { keys } = byHand(b);
    b.receive(Buffer.alloc(4095));
    b.receive(keys.sendTerminator);
    expect(b.channel.protocol).toBe("detecting");
    const c = accepting();
    byHand(c);
    c.receive(Buffer.alloc(4095 + 15));
    expect(failure(() => c.receive(Buffer.alloc(1))).message).toContain("within 4111 bytes");
  });

  it("refuses a packet that is too long by its length alone", () => {
    const b = accepting();
    const { keys, sealer } = byHand(b);
    b.receive(Buffer.concat([keys.sendTerminator, sealer.seal(EMPTY, EMPTY)]));
    b.receive(sealer.seal(EMPTY, Buffer.alloc(4_000_013)));
    const tooLong = sealer.seal(EMPTY, Buffer.alloc(4_000_014));
    expect(failure(() => b.receive(tooLong.subarray(0, 3))).message).toContain("4000014 bytes");
  });

  it("fails the handshake with a node of another network", () => {
    const a = dialling();
    const b = endOf((write) => new InboundChannel({ magic: Buffer.of(1, 2, 3, 4), write }));
    const error = failure(() => {
      talk(a, b);
      b.receive(Buffer.alloc(5000));
    });
    expect(error.code).toBe("malformed");
  });
});

describe("a peer that speaks v1", () => {
  const version = encodeFrame(magic, "version", Buffer.from("hello"));

  it("is answered in v1, however its first bytes are chunked", () => {
    for (const size of [1, 15, 16, 17, 100]) {
      const b = accepting();
      for (let at = 0; at < version.length; at += size) b.receive(version.subarray(at, at + size));
      expect(b.frames).toEqual([{ command: "version", payload: Buffer.from("hello") }]);
      b.channel.send("verack", EMPTY);
      expect(b.take()).toEqual(encodeFrame(magic, "verack", EMPTY));
      expect([b.channel.protocol, b.channel.sessionId]).toEqual(["v1", undefined]);
    }
  });

  it("with another network's magic is refused with that reason", () => {
    const foreign = encodeFrame(Buffer.of(1, 2, 3, 4), "version", EMPTY);
    expect(failure(() => accepting().receive(foreign)).message).toContain("another network");
  });

  it("is recognised on an outbound connection by its silence or its v1 reply", () => {
    const a = dialling();
    expect(a.channel.seemsV1Only).toBe(true);
    expect(failure(() => a.receive(encodeFrame(magic, "reject", EMPTY))).message).toContain("only v1");
    expect(a.channel.seemsV1Only).toBe(true);
    expect(pair().map(({ channel }) => channel.seemsV1Only)).toEqual([false, false]);
  });

  it("gets a v2 handshake too short to reach bcoin's ban threshold for unparsable headers", () => {
    for (let i = 0; i < 20; i++) expect(Math.floor(dialling().take().length / 24)).toBeLessThan(10);
  });
});
