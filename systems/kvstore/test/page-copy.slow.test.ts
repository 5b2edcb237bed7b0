import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { damageIn, unpaced } from "@coracle/base/integrity";
import {
  checkLmdbFile,
  DataFile,
  dataFileBytes,
  dataFileIn,
  FileVersion,
  PagePacker,
  PageRow,
} from "@coracle/base/lmdb";
import { open as openEnvironment } from "lmdb";
import { describe, expect, it, onTestFinished } from "vitest";
import { BASE_FILE, ContentDigest, PAGES_FILE } from "../src/archive/content.ts";
import { installBase } from "../src/archive/install-base.ts";
import { contentOf } from "../src/archive/replay.ts";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { hasRightChecksum, withChecksum } from "../src/store/encoding/row-checksum.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { fileKeyOf, RowChecks } from "../src/store/integrity/row-checks.ts";
import { indexKey } from "../src/store/lmdb/expiry-index.ts";
import { CopyScrub } from "../src/store/page-copy/copy-scrub.ts";
import { PAGES_FORMAT, PIECE_BYTES, PieceReader, PieceWriter, readHeader } from "../src/store/page-copy/pieces.ts";
import { pageCopyOf } from "../src/store/page-copy/send.ts";
import { openStore, type Store } from "../src/store/store.ts";
import { many } from "./support/every-type.ts";
import { tempDir } from "./support/fixtures.ts";
import { flipBits, flipInRow, PAGE_BYTES } from "./support/pages.ts";
import { seededRandom } from "./support/seeded-random.ts";

const EXPIRY = 2 ** 44;
const BAD = { code: "bad-snapshot" };

const put = (key: string, value: string, expiresAt?: number) =>
  operation("put", key, storedValue(Buffer.from(value), expiresAt));
const largeSet = (key: string, text: string) =>
  operation("edit", "sadd", key, ...many(200, (i) => [`${text}${i}`.padEnd(80)]));
const inDatabase = (database: number, ...operations: Operation[]) => operations.map((each) => ({ ...each, database }));
const times = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));

function apply(store: Store, ...operations: Operation[]) {
  const index = store.applied().index + 1;
  store.apply([{ epoch: 1, index, command: encodeEntry(1000 * index, operations) }]);
}

async function open(dir = tempDir()) {
  const store = await openStore({ dir, writeDelayMs: 60_000 });
  onTestFinished(() => store.close());
  return store;
}

async function filled(count: number, dir?: string) {
  const store = await open(dir);
  apply(store, ...times(count, (i) => put(`key${i}`, `value${i}.`.padEnd(200), i % 2 ? EXPIRY + i : undefined)));
  apply(store, put("long", "x".repeat(9000)), largeSet("set", "member"), ...inDatabase(3, put("other", "v", EXPIRY)));
  return store;
}

/** Through LMDB's own cursors. */
const rowsOf = async (store: Store) => (await buffer((await store.snapshot()).chunks)).toString("latin1");
const pagesOf = async (store: Store) => buffer((await store.snapshot("a test", PAGES_FORMAT)).chunks);

async function baseOf(store: Store, file = PAGES_FILE) {
  const { at, chunks } = await (file === PAGES_FILE ? store.baseBackup() : store.snapshot());
  const bytes = await buffer(chunks);
  const content = new ContentDigest();
  await buffer(content.check((await store.snapshot()).chunks));
  const offsets: number[] = [];
  const read = (from: number) => {
    offsets.push(from);
    return Readable.from([bytes.subarray(from)]);
  };
  return { file, position: at, digest: content.digest, keys: content.keys, bytes, offsets, read };
}

describe("a page copy", () => {
  it.each([4096, 16_384, 65_536])(
    "with pages of %i bytes has the same rows, and takes the same writes",
    async (pageSize) => {
      const dir = tempDir();
      await openEnvironment({ path: dir, noSubdir: false, pageSize }).close();
      const [source, copy] = [await filled(10, dir), await filled(2000)];
      await copy.flush();
      const random = seededRandom(pageSize);
      const changes = (removedOfTen: number) =>
        times(1200, () => {
          const id = random(1000);
          const key = `${id || ""}`.padEnd(id % 2 ? 1900 : 0);
          const length = [0, random(300), random(300), pageSize / 2 - random(50), pageSize - random(50)][
            random(50) ? random(3) : 3 + random(2)
          ];
          return random(10) < removedOfTen
            ? operation("remove", key)
            : put(key, "v".repeat(length), random(2) ? EXPIRY + random(99) : undefined);
        });
      apply(source, ...changes(0), ...times(3, (i) => put(`huge${i}`, "h".repeat(700_000))));
      await copy.restore(source.applied(), Readable.from([await pagesOf(source)]));
      expect(copy.reader().get(Buffer.from("key1999"))).toBeUndefined();
      for (const batch of [changes(3), changes(10), changes(10), []]) {
        expect((await rowsOf(copy)) === (await rowsOf(source))).toBe(true);
        await copy.scrub(unpaced);
        for (const store of [source, copy]) apply(store, ...batch);
      }
      await copy.close();
      expect((await pagesOf(await open(copy.dir))).equals(await pagesOf(source))).toBe(true);
    },
  );

  it("has one version, while the file is rewritten and compacted", async () => {
    const store = await filled(5000);
    const expected = await pagesOf(store);
    const read: Uint8Array[] = [];
    let compacted: Promise<unknown> | undefined;
    for await (const chunk of (await store.snapshot("a test", PAGES_FORMAT)).chunks) {
      apply(store, ...times(500, (i) => put(`key${10 * i}`, `${read.length}`)));
      await store.flush();
      if (read.push(chunk) !== 5) continue;
      compacted = store.compact({ disk: { fits: () => true, freeBytes: Infinity } });
      await new Promise<void>((resolve) => store.onFileReplaced(resolve));
    }
    await expect(compacted).resolves.toBeDefined();
    expect(Buffer.concat(read).equals(expected)).toBe(true);
  });

  it("tells about how long it is, also if its pages are half empty", async () => {
    const store = await filled(5000);
    await store.flush();
    apply(store, ...times(2500, (i) => operation("remove", `key${2 * i}`)));
    const { chunks, sizeBytes, streamBytes } = await store.snapshot("a test", PAGES_FORMAT);
    const { length } = await buffer(chunks);
    expect(sizeBytes / length).toBeGreaterThan(1.5);
    expect(streamBytes / length).toBeCloseTo(1, 1);
  });

  it("frees the former file first, and leaves an empty store that works if it is cut short", async () => {
    const store = await filled(3000);
    const pages = await pagesOf(store);
    let heldBytes = Infinity;
    const cut = async function* () {
      yield pages.subarray(0, -1);
      heldBytes = dataFileBytes(store.dir);
    };
    await expect(store.restore(store.applied(), cut())).rejects.toThrow("cut short");
    expect(heldBytes).toBeLessThan(65_536);
    expect([store.applied().index, store.count().size, existsSync(join(store.dir, "incoming"))]).toEqual([0, 0, false]);
    apply(store, put("a", "b"));
    await store.close();
    expect((await open(store.dir)).count().size).toBe(1);
  });
});

describe("a flipped bit", () => {
  /** Half of them are in headers and pointers. */
  const offsetIn = (random: (below: number) => number, { length }: Buffer) =>
    PAGE_BYTES * random(length / PAGE_BYTES) + random(random(2) ? 64 : PAGE_BYTES);

  it("in the source file fails the copy, or does not reach it", async () => {
    const store = await filled(60);
    await store.flush();
    apply(store, put("key7", "newer"));
    const expected = await pagesOf(store);
    await store.close();
    const [path, file, random] = [dataFileIn(store.dir), new DataFile(store.dir), seededRandom(1)];
    onTestFinished(() => file.close());
    const bytes = readFileSync(path);
    const copy = async () => buffer(pageCopyOf(new FileVersion(file), store.dir, { keepsDeleted: true }).frames);
    const outcomes = new Set<unknown>();
    for (let round = 0; round < 600; round++) {
      const [offset, mask] = [offsetIn(random, bytes), 1 << random(8)];
      flipBits(path, offset, mask);
      outcomes.add(
        await copy().then(
          (pages) => (pages.equals(expected) ? "same" : offset),
          (error) => (damageIn(error) ? "damaged" : error),
        ),
      );
      flipBits(path, offset, mask);
    }
    expect(outcomes).toEqual(new Set(["same", "damaged"]));
  });

  it("in the stream is refused, and so are a lost piece, more bytes, and another position", async () => {
    const store = await filled(3000);
    const pages = await pagesOf(store);
    const check = (chunks: Buffer[], at = store.applied()) =>
      buffer(new ContentDigest().checkPages(at, Readable.from(chunks)));
    await check(times(Math.ceil(pages.length / 999), (i) => pages.subarray(999 * i, 999 * (i + 1))));
    for (const offset of [...times(24, (i) => i), 5000, ...times(13, (i) => pages.length - 1 - i)])
      await expect(check([pages.with(offset, pages[offset] ^ 1) as Buffer])).rejects.toMatchObject(BAD);
    const pieces = await Readable.from((await store.baseBackup()).chunks).toArray();
    await expect(check(pieces.toSpliced(3, 1))).rejects.toThrow("piece 2 is missing");
    await expect(check([pages, Buffer.of(0)])).rejects.toThrow("after its end");
    await expect(check([pages], { epoch: 1, index: 9 })).rejects.toThrow("not with 1:9");
  });

  it("in a page whose piece has the right checksum is found by the scrub, or is in free space", async () => {
    const store = await filled(60);
    const expected = await pagesOf(store);
    const [header, ...payloads] = Array.from(new PieceReader().read(expected), (payload) => Buffer.from(payload));
    const [random, dir] = [seededRandom(2), tempDir()];
    const outcomes = new Set<unknown>();
    const install = async (pages: Buffer) => {
      const [writer, scrub] = [new PieceWriter(readHeader(header)), new CopyScrub(store.applied())];
      writer.write(pages);
      writer.end();
      for (const piece of writer.take()) Array.from(scrub.read(piece));
      writeFileSync(dataFileIn(dir), Buffer.concat([scrub.end(), pages]));
      const file = new DataFile(dir);
      const { frames } = pageCopyOf(new FileVersion(file), dir, { keepsDeleted: true });
      return (await buffer(frames).finally(() => file.close())).equals(expected) ? "same" : "changed";
    };
    for (let round = 0; round < 600; round++) {
      const pages = Buffer.concat(payloads);
      pages[offsetIn(random, pages)] ^= 1 << random(8);
      outcomes.add(await install(pages).catch((error) => error.code ?? error));
    }
    expect(outcomes).toEqual(new Set(["same", "bad-snapshot"]));
  });

  it("in any byte of a row fails that row alone, also if its neighbour has the same one flipped", () => {
    const keys = ["", "a", "ab", "abcdefgh", "abcdefgi"].map((key) => Buffer.from(key));
    let leaf = Buffer.alloc(0);
    const packer = new PagePacker(PAGE_BYTES, (page) => {
      leaf = Buffer.from(page);
    });
    for (const key of keys) packer.add(0, PageRow.of(fileKeyOf(key), withChecksum(key, storedValue(key))));
    packer.endTable();
    const row = new PageRow();
    const rowAt = (index: number) => row.moveTo(leaf, 24 + leaf.readUInt16LE(24 + 2 * index), undefined);
    for (const damaged of [[0], [1], [2], [3], [4], [3, 4]])
      for (let offset = 1; offset < rowAt(damaged[0]).end - row.keyStart; offset++)
        for (const expected of [damaged, []]) {
          for (const index of damaged) leaf[rowAt(index).keyStart + offset] ^= 1 << (offset % 8);
          row.enterLeaf();
          expect([...keys.keys()].filter((index) => !hasRightChecksum(rowAt(index)))).toEqual(expected);
        }
  });

  it("in the expiry index is found by a scrub during which expiries change", async () => {
    const store = await open();
    const source = await filled(3000);
    await store.restore(source.applied(), Readable.from([await pagesOf(source)]));
    const write = () => {
      apply(store, put("key1", "v", EXPIRY - store.applied().index));
      return store.flush();
    };
    await store.scrub(write);
    flipInRow(dataFileIn(store.dir), indexKey(EXPIRY + 2999, Buffer.from("key2999")), 7);
    await expect(store.scrub(write)).rejects.toThrow("expiry index disagrees");
  });
});

describe("a base backup", () => {
  it("has no deleted value, and the log replays on it to the same content", async () => {
    const store = await filled(10);
    apply(store, largeSet("orphan", "SECRET"), ...inDatabase(3, largeSet("kept", "kept"), largeSet("moved", "moved")));
    apply(store, ...inDatabase(1, largeSet("set", "SECRET"), ...times(40, (i) => put(`a${i}`, "SECRET", 6500 + i))));
    apply(store, ...inDatabase(0, operation("clear", "one")), ...inDatabase(1, operation("clear", "one")));
    apply(
      store,
      ...inDatabase(3, operation("move", "moved", "0"), ...times(40, (i) => put(`b${i}`, "v", 6500 + i))),
      ...times(500, (i) => put(i % 10 ? `${i}SECRET` : `${i}`, i % 10 ? "SECRET".repeat(30) : "v")),
      ...[largeSet("deleted", "SECRET"), put("shrunk", "SECRET".repeat(2000))],
    );
    await store.flush();
    apply(
      store,
      operation("remove", "deleted"),
      put("shrunk", "x".repeat(9000)),
      ...times(500, (i) => operation("remove", `${i}SECRET`)),
    );
    const base = await baseOf(store);
    expect(base.keys).toBe(94);
    expect([(await pagesOf(store)).includes("SECRET"), base.bytes.includes("SECRET")]).toEqual([true, false]);
    const copy = await open();
    await copy.restore(base.position, base.read(0));
    expect((await contentOf(copy)).digest).toBe(base.digest);
    for (const limit of [10, 10, 10, 9999, 9999]) {
      for (const each of [store, copy]) apply(each, operation("reap", `${limit}`));
      expect((await contentOf(copy)).digest).toBe((await contentOf(store)).digest);
    }
    expect((await pagesOf(copy)).equals(await pagesOf(store))).toBe(true);
    expect((await pagesOf(store)).includes("SECRET")).toBe(false);
  });

  it.each([PAGES_FILE, BASE_FILE])("in %s is installed only with its digest", async (file) => {
    const [source, dir] = [await filled(100), tempDir()];
    const base = await baseOf(source, file);
    await expect(installBase(dir, { ...base, digest: "other" })).rejects.toMatchObject(BAD);
    expect(existsSync(dataFileIn(dir))).toBe(false);
    expect(await installBase(dir, base)).toEqual({
      position: base.position,
      digest: base.digest,
      keys: 103,
      expired: 0,
    });
    expect(await rowsOf(await open(dir))).toBe(await rowsOf(source));
  });

  it.each([false, true])("goes on with its next piece, unless a kept one is spoilt: %s", async (isSpoilt) => {
    const [base, dir] = [await baseOf(await filled(4000)), tempDir()];
    const broken = async function* () {
      yield base.bytes.subarray(0, 2.5 * PIECE_BYTES);
      throw new Error("connection lost");
    };
    await expect(installBase(dir, { ...base, read: broken })).rejects.toThrow("connection lost");
    if (isSpoilt) flipInRow(dataFileIn(join(dir, "incoming")), "value1000.");
    await installBase(dir, base);
    expect(base.offsets.map((offset) => Math.floor(offset / PIECE_BYTES))).toEqual([isSpoilt ? 0 : 2]);
    await checkLmdbFile(dir, new RowChecks());
  });
});
