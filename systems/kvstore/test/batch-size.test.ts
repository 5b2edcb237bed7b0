import { expect, it } from "vitest";
import { batchLength } from "../src/server/batch-size.ts";

it.each([
  { what: "long values fill 1 MiB", args: 2, maxOperations: 4096, length: 64 },
  { what: "many short arguments fill 256 KiB", args: 1000, maxOperations: 4096, length: 16 },
  { what: "long values fill 256 KiB on a disk that is short of room", args: 2, maxOperations: 100, length: 16 },
])("in a batch, $what", ({ args, maxOperations, length }) => {
  const operations = [{ code: 1, args: Array(args).fill(Buffer.alloc(0)) }];
  const write = { operations, sizeBytes: 16 * 1024, proposal: { acknowledged() {}, failed() {} } };
  expect(batchLength(Array(100).fill(write), maxOperations)).toBe(length);
});
