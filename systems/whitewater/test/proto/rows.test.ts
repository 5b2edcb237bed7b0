/** Long lists of keys have an encoder of their own. It must write what the general one does. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { rangeResponse } from "../../src/proto/kv.ts";
import { encodeRows } from "../../src/proto/rows.ts";
import { frame } from "../../src/store/frames.ts";
import { versionFrame } from "../../src/store/version-frame.ts";

const revision = fc.oneof(fc.constant(0), fc.nat(), fc.maxSafeNat());
const row = fc.record({
  key: fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString("latin1")),
  createRevision: revision,
  modRevision: revision,
  version: revision,
  value: fc.uint8Array({ maxLength: 300 }),
  lease: fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
});

it("encodeRows gives the same bytes as the general encoder for any list of keys", async () => {
  await fc.assert(
    fc.property(fc.array(row), (kvs) => {
      expect(encodeRows(2, kvs).toString("hex")).toBe(rangeResponse.encode({ kvs }).toString("hex"));
    }),
  );
});

it("versionFrame gives the same bytes as the general encoder for any list of revisions", async () => {
  const version = fc.tuple(row, fc.oneof(revision, fc.constant(-1))).map(([kv, sub]) => ({ ...kv, sub }));
  await fc.assert(
    fc.property(fc.constantFrom("versions", "stagedVersions"), fc.array(version, { maxLength: 4 }), (list, rows) => {
      expect(versionFrame(list, rows).toString("hex")).toBe(frame.encode({ [list]: rows }).toString("hex"));
    }),
  );
});
