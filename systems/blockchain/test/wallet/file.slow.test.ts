import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";
import { devnet, regtest } from "../../src/consensus/params.ts";
import { encodeSecret } from "../../src/wallet/file/document.ts";
import { decodeWallets, encodeWallets } from "../../src/wallet/file/format.ts";
import { isAffordable, seal, unseal } from "../../src/wallet/file/seal.ts";
import { miningAddress } from "../../src/wallet/mining-address.ts";
import { openWallets } from "../../src/wallet/wallets.ts";
import { elsewhere, openNode, strangersAddress } from "./support/wallets.ts";

afterEach(() => vi.useRealTimers());

const abandon = `${"abandon ".repeat(11)}about`;
const secret = "entropy that must never be seen";
const cheap = { n: 1024, r: 8, p: 1 };

describe("an encrypted wallet secret", { timeout: 60_000 }, () => {
  it("decrypts only with the right passphrase and associated data, and not if altered", async () => {
    const sealed = await seal(Buffer.from(secret), "right", "these keys", cheap);
    expect((await unseal(sealed, "right", "these keys")).toString()).toBe(secret);
    await expect(unseal(sealed, "wrong", "these keys")).rejects.toMatchObject({ code: "bad-passphrase" });
    await expect(unseal(sealed, "right", "other keys")).rejects.toMatchObject({ code: "bad-passphrase" });
    const altered = {
      ...sealed,
      ciphertext: `${sealed.ciphertext.slice(0, -1)}${sealed.ciphertext.endsWith("0") ? "1" : "0"}`,
    };
    await expect(unseal(altered, "right", "these keys")).rejects.toMatchObject({ code: "bad-passphrase" });
  });

  it("is encrypted differently each time, and accepts any Unicode normal form of its passphrase", async () => {
    const [a, b] = [
      await seal(Buffer.from(secret), "caf\u00e9", "", cheap),
      await seal(Buffer.from(secret), "caf\u00e9", "", cheap),
    ];
    for (const field of ["salt", "nonce", "ciphertext"] as const) expect(a[field], field).not.toEqual(b[field]);
    expect((await unseal(a, "cafe\u0301", "")).toString()).toBe(secret);
  });

  it("refuses scrypt parameters that are invalid or too expensive", () => {
    expect(isAffordable({ n: 2 ** 15, r: 8, p: 3 })).toBe(true);
    for (const cost of [
      { n: 2 ** 25, r: 8, p: 1 },
      { n: 2 ** 15, r: 8, p: 1e6 },
      { n: 1000, r: 8, p: 1 },
      { n: 1, r: 8, p: 1 },
    ])
      expect(isAffordable(cost)).toBe(false);
  });
});

describe("the wallet file", { timeout: 60_000 }, () => {
  const filled = async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w", { passphrase: "p" });
    await node.wallets.create("plain", { mnemonic: abandon });
    await wallet.setLabel(await wallet.newAddress(), "caf\u00e9");
    await node.wallets.close();
    return { ...node, text: await readFile(node.path, "utf8") };
  };

  it("is readable only by its owner, and holds no mnemonic of an encrypted wallet", async () => {
    const node = await openNode();
    await node.wallets.create("w", { mnemonic: abandon, passphrase: "p" });
    expect((await stat(node.path)).mode & 0o777).toBe(0o600);
    expect((await stat(dirname(node.path))).mode & 0o777).toBe(0o700);
    const text = await readFile(node.path, "utf8");
    expect(text).not.toContain(abandon);
    expect(text).not.toContain(encodeSecret(Buffer.alloc(16), "").toString("hex"));
    expect(await readdir(dirname(node.path))).toEqual(["wallets.dat", "wallets.dat.lock"]);
  });

  it("is refused if truncated or altered anywhere, and is left unchanged", async () => {
    const { path, config, text } = await filled();
    expect(encodeWallets(decodeWallets(text))).toBe(text);
    const cases = [
      ...[0, 1, 20, 90, text.length / 2, text.length - 1].map((length) => text.slice(0, length)),
      `${text} `,
      text.replace("coracle-wallets 1", "coracle-wallets 2"),
      ...Array.from({ length: 60 }, (_, at) => {
        const place = Math.floor((text.length / 60) * at);
        return `${text.slice(0, place)}${text[place] === "a" ? "b" : "a"}${text.slice(place + 1)}`;
      }),
    ];
    for (const broken of cases) {
      await writeFile(path, broken);
      await expect(openWallets(path, config)).rejects.toMatchObject({ code: "bad-file" });
      expect(await readFile(path, "utf8")).toBe(broken);
    }
  });

  it("is refused if its content is invalid, even with a correct checksum", async () => {
    const { text } = await filled();
    const document = decodeWallets(text);
    const [first] = document.wallets;
    const wrong: unknown[] = [
      { ...document, more: 1 },
      { ...document, wallets: [first, first] },
      ...[
        { birthday: -1 },
        { next: { 84: [1e12, 0], 86: [0, 0] } },
        { secret: { ...first!.secret, n: 2 ** 30 } },
        { secret: { kind: "plain", secret: "xyz" } },
        { labels: [] },
        { unconfirmed: [{ hex: "00" }] },
        { extra: true },
      ].map((change) => ({ ...document, wallets: [{ ...first, ...change }] })),
    ];
    for (const one of wrong)
      expect(() => decodeWallets(encodeWallets(one as typeof document))).toThrow(
        expect.objectContaining({ code: "bad-file" }),
      );
  });

  it("is not written if it would be too large to be read again", async () => {
    const document = decodeWallets((await filled()).text);
    const huge = { ...document.wallets[0]!, labels: { [strangersAddress]: "x".repeat(64 * 1024 * 1024) } };
    expect(() => encodeWallets({ ...document, wallets: [huge] })).toThrow(/too large to be read again/);
  });

  it("is refused if an unencrypted wallet's public keys were replaced", async () => {
    const { path, config, text } = await filled();
    const document = decodeWallets(text);
    const [w, plain] = document.wallets;
    const exchanged = { ...document, wallets: [{ ...plain!, accounts: w!.accounts }] };
    await writeFile(path, encodeWallets(exchanged));
    await expect(openWallets(path, config)).rejects.toThrow(/does not belong to its public keys/);
  });

  it("of another network is refused", async () => {
    const { path, config } = await filled();
    await expect(openWallets(path, { ...config, network: devnet })).rejects.toThrow(/network regtest/);
  });

  it("stays as it was when it can not be written", async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w");
    const before = await readFile(node.path, "utf8");
    // A folder in place of the file makes writing fail for root too, which ignores file modes.
    await rename(node.path, `${node.path}.kept`);
    await mkdir(join(node.path, "in the way"), { recursive: true });
    await expect(wallet.newAddress()).rejects.toMatchObject({ syscall: "rename" });
    expect((await readdir(dirname(node.path))).filter((name) => name.endsWith(".partial"))).toEqual([]);
    expect(await readFile(`${node.path}.kept`, "utf8")).toBe(before);
    await rm(node.path, { recursive: true });
    await wallet.newAddress();
  });
});

describe("the folder of the wallet file", { timeout: 60_000 }, () => {
  it("is cleared of partial files at the start, which may hold an unencrypted secret", async () => {
    const node = await openNode();
    await node.wallets.create("w");
    const [partial, other] = [`${node.path}.0a1b2c3d.partial`, `${node.path}.mine`];
    await writeFile(partial, await readFile(node.path));
    await writeFile(other, "");
    await node.reopen();
    expect(await readdir(dirname(node.path))).toEqual(["wallets.dat", "wallets.dat.lock", "wallets.dat.mine"]);
  });

  it("keeps the file unchanged if a backup is aimed at the wallet file itself", async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w");
    await node.wallets.create("other");
    const before = await readFile(node.path, "utf8");
    const same = join(dirname(node.path), "..", "wallets", "wallets.dat");
    await expect(wallet.backup(same)).rejects.toThrow(/is the wallet file itself/);
    expect(await readFile(node.path, "utf8")).toBe(before);
  });
});

describe("a wallet's passphrase", { timeout: 60_000 }, () => {
  it("unlocks it until a time on the clock, and can be changed", async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w", { passphrase: "first" });
    expect(wallet.info()).toMatchObject({ encrypted: true, unlockedUntil: 0 });
    expect(() => wallet.mnemonic()).toThrow(expect.objectContaining({ code: "locked" }));
    await expect(wallet.unlock("wrong", 60)).rejects.toMatchObject({ code: "bad-passphrase" });
    await wallet.unlock("first", 60);
    expect(wallet.info().unlockedUntil).toBe(node.clock.now / 1000 + 60);
    const words = wallet.mnemonic();
    node.clock.now += 60_000;
    expect(() => wallet.mnemonic()).toThrow(expect.objectContaining({ code: "locked" }));
    await wallet.unlock("first", 60);
    wallet.lock();
    await expect(wallet.send([{ address: strangersAddress, amount: 1000 }])).rejects.toMatchObject({ code: "locked" });
    await wallet.changePassphrase("first", "second");
    await expect(wallet.unlock("first", 60)).rejects.toMatchObject({ code: "bad-passphrase" });
    await wallet.unlock("second", 60);
    expect(wallet.mnemonic()).toBe(words);
  });

  it("can be set later, and the locked wallet follows the chain after a restart", async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w");
    const address = await wallet.newAddress();
    const words = wallet.mnemonic();
    await wallet.encrypt("p");
    await expect(async () => wallet.encrypt("q")).rejects.toMatchObject({ code: "already-encrypted" });
    const reopened = await node.reopen();
    const again = reopened.wallets.get("w")!;
    reopened.chain.mine(node.scriptOf(address));
    reopened.deepen(100);
    expect(again.balances().trusted).toBe(50e8);
    expect(await again.newAddress()).not.toBe(address);
    expect(() => again.mnemonic()).toThrow(expect.objectContaining({ code: "locked" }));
    await again.unlock("p", 10);
    expect(again.mnemonic()).toBe(words);
    await again.send([{ address: strangersAddress, amount: 1e8 }]);
  });

  it("can't be empty, and an unencrypted wallet refuses to lock or unlock", async () => {
    const wallet = await (await openNode()).wallets.create("w");
    expect(() => wallet.lock()).toThrow(expect.objectContaining({ code: "not-encrypted" }));
    await expect(wallet.unlock("p", 1)).rejects.toMatchObject({ code: "not-encrypted" });
    await expect(async () => wallet.encrypt("")).rejects.toMatchObject({ code: "bad-passphrase" });
  });
});

describe("several wallets", { timeout: 60_000 }, () => {
  it("need valid and distinct names, and stay loaded or unloaded after a restart", async () => {
    const node = await openNode();
    await node.wallets.create("a");
    await node.wallets.create("b");
    await expect(node.wallets.create("a")).rejects.toMatchObject({ code: "exists" });
    for (const name of ["../b", "..", "."])
      await expect(node.wallets.create(name)).rejects.toMatchObject({ code: "bad-argument" });
    await node.wallets.unload("a");
    const { wallets } = await node.reopen();
    expect(wallets.loaded().map(({ name }) => name)).toEqual(["b"]);
    expect([...wallets.names()].sort()).toEqual(["a", "b"]);
    await wallets.load("a");
    expect(wallets.get("a")).toBeDefined();
    await expect(wallets.load("c")).rejects.toMatchObject({ code: "not-found" });
  });

  it("with staysLoaded off are loaded at the start only if marked for it", async () => {
    const node = await openNode({ staysLoaded: false });
    const { wallets } = node;
    for (const [name, atStart] of [["usual"], ["always", true], ["later", false]] as const)
      await wallets.create(name, { atStart });
    await wallets.unload("later");
    await wallets.load("later", true);
    await wallets.unload("always");
    const next = await node.reopen();
    const again = next.wallets;
    expect(
      again
        .loaded()
        .map(({ name }) => name)
        .sort(),
    ).toEqual(["always", "later"]);
    await again.load("usual");
    await again.unload("always", false);
    const last = (await next.reopen()).wallets;
    expect(last.loaded().map(({ name }) => name)).toEqual(["later"]);
  });
});

describe("the mining address", { timeout: 60_000 }, () => {
  const place = (path: string) => join(dirname(path), "mining_address.txt");

  it("is made once when none is set, and kept beside the wallet", async () => {
    const node = await openNode();
    const made = await miningAddress(undefined, place(node.path), node.wallets, regtest);
    expect(made.source).toBe("created");
    expect((await node.wallets.defaultWallet()).address(made.address)?.label).toBe("mining");
    for (const placeholder of ["", " ", "your-mining-address-here", "<MINER_ADDRESS>", "CHANGE_ME"])
      expect(await miningAddress(placeholder, place(node.path), node.wallets, regtest)).toEqual({
        ...made,
        source: "file",
      });
  });

  it("is taken from the setting if there is one, and refused if mistyped", async () => {
    const node = await openNode();
    const set = await miningAddress(` ${strangersAddress}\n`, place(node.path), node.wallets, regtest);
    expect(set).toEqual({ address: strangersAddress, source: "setting" });
    await expect(
      miningAddress(`${strangersAddress.slice(0, -1)}m`, place(node.path), node.wallets, regtest),
    ).rejects.toMatchObject({ code: "bad-address" });
    expect(node.wallets.names()).toEqual([]);
    expect(elsewhere).toHaveLength(25);
  });
});
