import { describe, expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { encodeRlp } from "../../src/rlp/encode.ts";
import { trieRoot } from "../../src/trie/root.ts";
import { rootOf } from "./root-of.ts";

const text = (value) => new TextEncoder().encode(value);
/** Items of many sizes, from a single byte to more than 64 KiB. */
const sizes = [1, 2, 28, 55, 56, 300, 1, 70_000];
const itemsFor = (length) =>
  Array.from({ length }, (_, index) =>
    new Uint8Array(length > 300 ? 1 : sizes[index % sizes.length]).fill(index || 200),
  );
const entries = (pairs) => pairs.map(([key, value]) => [Buffer.from(key).toString("hex"), text(value)]);

describe("the root hash", () => {
  it("of an empty trie is the known constant", () => {
    expect(toHex(trieRoot([]))).toBe("0x56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421");
  });

  it.each([1, 2, 17, 127, 128, 129, 256, 257, 66_000])("of %i items is that of an index-keyed trie", (length) => {
    const items = itemsFor(length);
    const indexed = items.map((item, index) => [Buffer.from(encodeRlp(index)).toString("hex"), item]);
    expect(toHex(trieRoot(items))).toBe(toHex(rootOf(indexed)));
  });

  /** From ethereum/tests, TrieTests/trieanyorder.json. */
  it.each([
    [
      "0x5991bb8c6514148a29db676a14ac506cd2cd5775ace63c30a4fe457715e9ac84",
      [
        ["do", "verb"],
        ["horse", "stallion"],
        ["doge", "coin"],
        ["dog", "puppy"],
      ],
    ],
    [
      "0x17beaa1648bafa633cda809c90c04af50fc8aed3cb40d16efbddee6fdf63c4c3",
      [
        ["foo", "bar"],
        ["food", "bass"],
      ],
    ],
    [
      "0xd23786fb4a010da3ce639d66d5e904a11dbc02746d1ce25029e53290cabf28ab",
      [["A", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"]],
    ],
  ])("of a known test vector is %s, in either insertion order", (root, pairs) => {
    expect(toHex(rootOf(entries(pairs)))).toBe(root);
    expect(toHex(rootOf(entries(pairs).reverse()))).toBe(root);
  });
});
