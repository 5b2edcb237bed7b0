import { expect, it } from "vitest";
import { mergeWallets, scanningFrom } from "../../src/copies/merge-wallets.ts";

const blank = { loaded: true, birthday: 0, next: {}, labels: {}, lockedCoins: [], unconfirmed: [], notes: [] };
const walletOf = (name, key, rest = {}) => ({ ...blank, name, accounts: { 84: key }, secret: key, ...rest });
const imported = (secret) => ({ secret, descriptors: [{ descriptor: "multi", start: 0, next: 0, birthday: 90 }] });
const secretsOf = (wallets) => Object.fromEntries(wallets.map(({ name, secret }) => [name, secret]));

it.each([
  [
    "an unrelated wallet gives up the name",
    [walletOf("a", "new")],
    [walletOf("a", "old")],
    { a: "old", "a-replaced-1": "new" },
  ],
  [
    "a wallet that was encrypted since gets no plain copy",
    [walletOf("a", "old", { secret: "sealed" })],
    [walletOf("a", "old")],
    { a: "sealed" },
  ],
  [
    "equal descriptors with other secrets both stay",
    [walletOf("a", "old", imported("one"))],
    [walletOf("a", "old", imported("two"))],
    { a: "one", "a-restored-1": "two" },
  ],
  [
    "undoing a restore swaps the names back",
    [walletOf("a", "old"), walletOf("a-replaced-1", "new")],
    [walletOf("a", "new")],
    { a: "new", "a-replaced-1": "old" },
  ],
  [
    "a new name is none of the backup's",
    [walletOf("a", "x")],
    [walletOf("a", "y"), walletOf("a-replaced-1", "z")],
    { a: "y", "a-replaced-1": "z", "a-replaced-2": "x" },
  ],
])("%s, and a second merge changes nothing", (_title, present, saved, expected) => {
  const { wallets } = mergeWallets(present, saved);
  expect(secretsOf(wallets)).toEqual(expected);
  expect(mergeWallets(wallets, saved)).toEqual({ wallets, notes: [] });
});

it("no assignment of three keys to three names on either side loses a key", () => {
  const names = ["a", "a-replaced-1", "a-restored-1"];
  const files = Array.from({ length: 64 }, (_, digits) =>
    names.map((name, place) => walletOf(name, (digits >> (2 * place)) & 3)).filter(({ secret }) => secret > 0),
  );
  const keysOf = (wallets) => [...new Set(wallets.map(({ secret }) => secret))].sort().join();
  for (const present of files)
    for (const saved of files)
      expect(keysOf(mergeWallets(present, saved).wallets)).toBe(keysOf([...present, ...saved]));
});

it("a wallet hands out no address that either side has handed out", () => {
  const at = (next) => [walletOf("a", "key", { next: { 84: next } })];
  expect(mergeWallets(at([500, 1]), at([3, 7])).wallets[0].next).toEqual({ 84: [500, 7] });
});

it("a wallet searches the blocks that are mined after a restore", () => {
  const wallet = walletOf("a", "key", { birthday: 80, ...imported("one") });
  expect(scanningFrom(50, wallet)).toMatchObject({ birthday: 50, descriptors: [{ birthday: 50 }] });
});
