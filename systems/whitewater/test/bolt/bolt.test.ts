import { isDeepStrictEqual } from "node:util";
import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { decodeMeta, encodeMeta, readNumber } from "../../src/bolt/format.ts";
import { opened, sorted, treeOf, written } from "./tree.ts";

const pageBytes = 4096;

function treeBy(random, depth) {
  const text = (length) => Buffer.alloc(length, Buffer.from([random.int(256), random.int(256), 3])).toString("latin1");
  const someValue = () => text(random.int(random.pick([0, 10, 50, 50, 50, 500, 3000, 9000]) + 1));
  const count = random.int(random.pick([2, 10, 60]));
  return sorted(
    Array.from({ length: count }, () => [
      text(1 + random.int(30)) + random.int(1000),
      depth > 0 && random.chance(0.1) ? treeBy(random, depth - 1) : someValue(),
    ]),
  );
}

describe("a bbolt file", () => {
  it("reads back as it was written, whatever the buckets and lengths", () => {
    for (let seed = 0; seed < 60; seed++) {
      const tree = treeBy(new Random(seed), 2);
      const file = written(tree);
      expect(file.length % pageBytes, `seed ${seed}`).toBe(0);
      expect(isDeepStrictEqual(treeOf(opened(file)), tree), `seed ${seed}`).toBe(true);
    }
  });

  it("has several levels of branch pages when large, each page with at least two children", () => {
    for (const count of [61, 200, 8000, 20_000]) {
      const entries = Array.from({ length: count }, (_, at) => [String(at).padStart(17, "0"), "value".repeat(8)]);
      const file = written(sorted(entries));
      expect(treeOf(opened(file)).size).toBe(count);
      const isBranch = (page) => file.readUInt16LE(page * pageBytes + 8) === 1;
      const root = readNumber(file, 32);
      const firstChild = () => readNumber(file, root * pageBytes + 16 + 8);
      if (count === 20_000) expect([root, firstChild()].map(isBranch)).toEqual([true, true]);
      for (let at = 3 * pageBytes; at < file.length; at += pageBytes)
        if (file.readUInt16LE(at + 8) === 1) expect(file.readUInt16LE(at + 10)).toBeGreaterThan(1);
    }
  });

  it("is read by its newer intact meta page", () => {
    const file = written(sorted([["a", "b"]]));
    const [root, pages] = [readNumber(file, 32), readNumber(file, 56)];
    const metaOf = (number, transaction, at) =>
      encodeMeta(number, { pageBytes, root: at, freelist: 2, pages, transaction }).copy(file, number * pageBytes);
    metaOf(1, 9, root);
    metaOf(0, 8, 99);
    expect(treeOf(opened(file)).get("a")).toBe("b");
    metaOf(0, 10, 99);
    expect(() => treeOf(opened(file))).toThrow("page 99 is not in the file");
    file[40] ^= 1;
    expect(decodeMeta(file)).toBeUndefined();
    expect(treeOf(opened(file)).get("a")).toBe("b");
    file[pageBytes + 40] ^= 1;
    expect(() => opened(file)).toThrow("no valid meta page");
  });

  it("is refused if its pages form a cycle, or if it is truncated", () => {
    const entries = Array.from({ length: 200 }, (_, at) => [String(at).padStart(17, "0"), "value".repeat(8)]);
    const file = written(sorted(entries));
    expect(() => opened(file.subarray(0, -1))).toThrow("cut off");
    const root = readNumber(file, 32);
    file.writeUInt32LE(root, root * pageBytes + 16 + 8);
    expect(() => treeOf(opened(file))).toThrow("more than once");
  });

  it("is either read or refused as `corrupt` after random damage", () => {
    const random = new Random(15);
    const small = sorted([["s", "small"]]);
    const entries = Array.from({ length: 300 }, (_, at) => [`k${at}`, at % 50 === 7 ? small : "v".repeat(at)]);
    const whole = written(sorted(entries));
    const outcomes = { read: 0, refused: 0 };
    for (let run = 0; run < 1500; run++) {
      const file = Buffer.from(whole);
      for (let flips = random.int(4); flips >= 0; flips--) {
        // Most changes hit the beginning of a page, which describes its content.
        const page = random.int(file.length / pageBytes) * pageBytes;
        file[page + random.int(random.chance(0.7) ? 400 : pageBytes)] = random.int(256);
      }
      try {
        treeOf(opened(random.chance(0.1) ? file.subarray(0, random.int(file.length)) : file));
        outcomes.read++;
      } catch (error) {
        expect(error).toMatchObject({ code: "corrupt" });
        outcomes.refused++;
      }
    }
    expect(outcomes.read).toBeGreaterThan(50);
    expect(outcomes.refused).toBeGreaterThan(500);
  });
});
