import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { tempDir } from "@coracle/testing";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { checkSchedule, listBackups, parseRetention, parseTime, unpackBackup } from "../../src/archive.ts";
import { isBackupError } from "../../src/errors.ts";
import { checksum, chunksOf } from "../../src/format/objects.ts";
import { decodeManifest, encodeRecord } from "../../src/format/records.ts";
import { decodeSegment, encodeEntries, encodeSegment } from "../../src/format/segment.ts";
import { packBackup } from "../../src/recovery/stream.ts";
import { parseSchedule } from "../../src/settings.ts";
import { DAY_MS, HOUR_MS } from "../../src/units.ts";
import { memoryDestination } from "./toy.ts";
import { World } from "./world.ts";

/** Flips bits of one byte, or cuts there. */
const mutation = fc.tuple(fc.nat(), fc.nat(255), fc.boolean()).map(([offset, bits, isCut]) => (bytes: Buffer) => {
  const copy = Buffer.from(bytes);
  copy[offset % copy.length] ^= bits || 1;
  return isCut ? copy.subarray(0, offset % copy.length) : copy;
});
const onlyBackupErrors = (error: unknown) => expect(error).toSatisfy(isBackupError);
const damaged = expect.objectContaining({ code: "damaged" });

describe("segments", () => {
  const segment = (lastIndex: number) => ({ key: "key", epoch: 2, afterIndex: 0, lastIndex });

  test("any entries come back, and any damage is noticed", () =>
    fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(), fc.uint8Array())), mutation, async (pairs, mutate) => {
        const entries = pairs.map(([timeMs, data], at) => ({
          epoch: 2,
          index: at + 1,
          timeMs,
          data: Buffer.from(data),
        }));
        const bytes = await encodeSegment("key", encodeEntries(entries), []);
        expect(await decodeSegment(segment(entries.length), bytes, [])).toEqual(entries);
        await expect(decodeSegment(segment(entries.length), mutate(bytes), [])).rejects.toEqual(damaged);
      }),
    ));

  test("any body with a right checksum is read or refused", () =>
    fc.assert(
      fc.property(fc.uint8Array({ max: 1, maxLength: 40, size: "max" }), fc.nat(3), async (body, count) => {
        const header = Buffer.from("CLOG\x01\x00");
        const bytes = Buffer.concat([header, checksum("key", header, body), body]);
        await decodeSegment(segment(count), bytes, []).then(
          (entries) => expect(entries).toHaveLength(count),
          onlyBackupErrors,
        );
      }),
    ));
});

describe("manifests", () => {
  const file = { name: "data", sizeBytes: 1, sha256: "0".repeat(64) };
  const facts = { position: { epoch: 1, index: 2 }, timeMs: 3, digest: "d", summary: "s" };
  const manifest = { release: "0.2.0", hasLog: true, isOrigin: false, recipients: [], facts, files: [file] };
  const read = (changes: object) => decodeManifest("key", encodeRecord("key", { ...manifest, ...changes }));

  test("any damage and any other facts are noticed", async () => {
    expect(read({})).toEqual(manifest);
    await fc.assert(
      fc.property(mutation, fc.jsonValue(), (mutate, value) => {
        expect(() => decodeManifest("key", mutate(encodeRecord("key", manifest)))).toThrow(damaged);
        expect(() => read({ facts: value })).toThrow(damaged);
      }),
    );
  });

  test.each(["../data", "/data", "a/b", "..", ""])("the file name %j is refused", (name) => {
    expect(() => read({ files: [{ ...file, name }] })).toThrow(damaged);
  });

  test("a later format is refused as such", () => {
    expect(() => read({ format: 2 })).toThrow("this release can't read");
  });
});

test("with any object renamed, a restore yields a prefix of the log or a typed error", async () => {
  const world = new World();
  world.start();
  await world.write(["a", "FLUSHALL", "b"]);
  await fc.assert(
    fc.property(
      fc.constantFrom(...world.objects.keys()),
      fc.nat(),
      fc.constantFrom(..."019.-/x", "", "99999"),
      async (key, offset, text) => {
        const objects = new Map(world.objects);
        objects.delete(key);
        objects.set([...key].with(offset % key.length, text).join(""), world.objects.get(key));
        const destination = memoryDestination(objects);
        await listBackups("toy", { destination });
        await world
          .restore({ destination })
          .then((values) => expect("aFLUSHALLb").toMatch(new RegExp(`^${values}`)), onlyBackupErrors);
      },
    ),
  );
});

describe("the stream of a backup", () => {
  const dir = tempDir(beforeEach, afterEach);

  test("it arrives in any pieces, and any damage leaves nothing behind", async () => {
    await mkdir(join(dir, "in/shard-0"), { recursive: true });
    await writeFile(join(dir, "in/shard-0/data"), "content");
    await writeFile(join(dir, "in/empty"), "");
    const bytes = await buffer(packBackup(join(dir, "in"), { text: "done" }));
    const out = join(dir, "out");
    await fc.assert(
      fc.property(mutation, async (mutate) => {
        await expect(unpackBackup(chunksOf(mutate(bytes)), out)).rejects.toEqual(damaged);
      }),
    );
    const escaping = Buffer.from(bytes.toString("latin1").replace("empty", "../up"), "latin1");
    await expect(unpackBackup(chunksOf(escaping), out)).rejects.toThrow("invalid file name");
    expect(await readdir(dir)).toEqual(["in"]);
    expect(await unpackBackup(Readable.from([...bytes].map((byte) => Buffer.of(byte))), out)).toEqual({ text: "done" });
    expect(await readFile(join(out, "shard-0/data"), "utf8")).toBe("content");
    expect(await readdir(out)).toEqual(["empty", "shard-0"]);
  });
});

describe("settings", () => {
  test("valid ones are read", () => {
    expect(parseTime("2027-01-15 12:59:30.123999+01:00")).toBe(Date.UTC(2027, 0, 15, 11, 59, 30, 123));
    expect(["7d", "1d12h", "36h"].map(parseRetention)).toEqual([7 * DAY_MS, 36 * HOUR_MS, 36 * HOUR_MS]);
    expect(parseSchedule("0 3 * * 1-5", 0).periodMs).toBe(3 * DAY_MS);
    expect(parseSchedule("0 3 * * *", 0).nextAfter(3 * HOUR_MS + 5)).toBe(27 * HOUR_MS);
  });

  test.each([
    ["2027-01-15T11:59:30", parseTime, "no time zone"],
    ["2027-02-30T00:00:00Z", parseTime, "RFC 3339"],
    ["2027-01-15T25:00:00Z", parseTime, "RFC 3339"],
    ["yesterday", parseTime, "RFC 3339"],
    ["7", parseRetention, "not a duration"],
    ["0d", parseRetention, "not a duration"],
    ["6m", parseRetention, "months or minutes"],
    ["daily", checkSchedule, "not a cron expression"],
    ["0 0 30 2 *", checkSchedule, "not a cron expression"],
  ])("%s is refused", (text, parse, message) => {
    expect(() => parse(text)).toThrow(message);
  });
});
