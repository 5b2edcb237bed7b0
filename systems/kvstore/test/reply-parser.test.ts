import * as fc from "fast-check";
import { expect, it, vi } from "vitest";
import { ReplyError, SimpleString } from "../src/reply.ts";
import { ReplyParser } from "../src/resp/replies.ts";

function parse(text: string, chunkBytes: number) {
  const [parser, bytes, replies] = [new ReplyParser(), Buffer.from(text, "latin1"), []];
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    parser.push(bytes.subarray(at, at + chunkBytes));
    for (let reply = parser.next(); reply !== undefined; reply = parser.next()) replies.push(reply);
  }
  return replies;
}

const { encodedReply } = fc.letrec((tie) => ({
  encodedReply: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(
      ["+OK\r\n", new SimpleString("OK")],
      ["-ERR no\r\n", new ReplyError("ERR no")],
      [":-12\r\n", -12],
      ["$-1\r\n", null],
      ["*-1\r\n", null],
      ["$0\r\n\r\n", Buffer.alloc(0)],
      ["$4\r\na\r\nb\r\n", Buffer.from("a\r\nb")],
    ),
    fc
      .array(tie("encodedReply"), { maxLength: 4 })
      .map((items) => [`*${items.length}\r\n${items.map(([text]) => text).join("")}`, items.map(([, item]) => item)]),
  ),
}));

it("replies are the same, however their bytes are split into chunks", () =>
  fc.assert(
    fc.property(fc.array(encodedReply), fc.integer({ min: 1, max: 40 }), (replies, chunkBytes) => {
      expect(parse(replies.map(([text]) => text).join(""), chunkBytes)).toEqual(replies.map(([, reply]) => reply));
    }),
  ));

it("a long list is not parsed again for each chunk", () => {
  const indexOf = vi.spyOn(Buffer.prototype, "indexOf");
  const [list] = parse(`*1000\r\n${"$3\r\nabc\r\n".repeat(1000)}`, 90);
  const searches = indexOf.mock.calls.length;
  indexOf.mockRestore();
  expect(list).toHaveLength(1000);
  expect(searches).toBeGreaterThan(0);
  expect(searches).toBeLessThan(1200);
});

it("lists may be nested 31 deep, but not 32", () => {
  expect(JSON.stringify(parse(`${"*1\r\n".repeat(31)}:1\r\n`, 5)[0])).toBe(`${"[".repeat(31)}1${"]".repeat(31)}`);
  expect(() => parse(`${"*1\r\n".repeat(32)}:1\r\n`, 5)).toThrow("nested too deep");
});

it("the limit of 128 MiB counts all items of one reply, and no earlier reply", () => {
  const parser = new ReplyParser();
  const send = (...chunks) => {
    let reply: unknown;
    for (const chunk of chunks) {
      parser.push(Buffer.from(chunk));
      reply = parser.next();
    }
    return reply;
  };
  const value = [`$${2 ** 20}\r\n`, Buffer.alloc(2 ** 20), "\r\n"];
  for (let count = 0; count < 130; count++) expect(send(...value).length).toBe(2 ** 20);
  expect(() => send("*130\r\n", ...Array(130).fill(value).flat())).toThrow("longer than 128 MiB");
});
