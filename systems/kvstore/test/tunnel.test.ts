/** The byte streams that carry a former primary's clients. */
import { once } from "node:events";
import { buffer } from "node:stream/consumers";
import { until } from "@coracle/testing";
import * as fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { EMPTY } from "../src/buffers.ts";
import { RequestParser, unparse } from "../src/resp/parser.ts";
import { Tunnel, type TunnelStream } from "../src/server/switchover/tunnel.ts";

function connect() {
  const accepted: TunnelStream[] = [];
  const ends = (other: () => Tunnel) => ({
    deliver: async (frames) => other().receive(Buffer.concat(frames)),
    onClose() {},
  });
  const near = new Tunnel(ends(() => far));
  const far = new Tunnel({ ...ends(() => near), onStream: (stream) => accepted.push(stream) });
  onTestFinished(() => void [near, far].map((tunnel) => tunnel.close()));
  return { near, far, accepted };
}

it("a stream that is not read holds up only its own writer, and loses nothing", async () => {
  const { near, accepted } = connect();
  const chunks = Array.from({ length: 100 }, (_, n) => Buffer.alloc(10_000, n));
  for (const stream of [near.open(EMPTY), near.open(EMPTY)]) {
    for (const chunk of chunks) stream.write(chunk);
    stream.end();
  }
  await until(() => accepted.length === 2);
  expect(Buffer.concat(chunks).equals(await buffer(accepted[1]))).toBe(true);
  expect(accepted[0].readableLength).toBeLessThan(200_000);
  expect(Buffer.concat(chunks).equals(await buffer(accepted[0]))).toBe(true);
});

it("a round trip ends when the other side has the frames, or when the tunnel breaks", async () => {
  const { near, accepted } = connect();
  near.open(EMPTY);
  await near.roundTrip();
  expect(accepted).toHaveLength(1);
  const broken = new Tunnel({ deliver: () => Promise.reject(new RangeError("gone")), onClose() {} });
  await broken.roundTrip();
  expect(broken.isClosed).toBe(true);
});

it("a failed request closes all streams", async () => {
  const tunnel = new Tunnel({ deliver: () => Promise.reject(new RangeError("gone")), onClose() {} });
  await once(tunnel.open(EMPTY), "close");
  expect(tunnel.isClosed).toBe(true);
});

it("malformed frames are refused as such", async () => {
  const { far } = connect();
  const bytes = fc.array(fc.oneof({ arbitrary: fc.constant(0), weight: 4 }, fc.nat(8)), { maxLength: 60, size: "max" });
  const property = fc.property(bytes, (frames) => {
    try {
      far.receive(Buffer.from(frames));
    } catch (error) {
      expect(error).toMatchObject({ code: "protocol" });
    }
  });
  await fc.assert(property);
});

it("a parser gives back exactly what it was sent, wherever that ends", () => {
  const sent = Buffer.from("*3\r\n$3\r\nSET\r\n$0\r\n\r\n$12\r\nhello\r\nworld\r\nPUT a b\r\n*1\r\n$4\r\nPING\r\n");
  for (let end = 0; end <= sent.length; end++) {
    const parser = new RequestParser();
    parser.push(sent.subarray(0, end));
    const parsed: Buffer[] = [];
    for (let request = parser.next(); request; request = parser.next()) parsed.push(unparse(request));
    expect(Buffer.concat([...parsed, ...parser.unparsed()])).toEqual(sent.subarray(0, end));
  }
});
