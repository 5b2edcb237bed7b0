import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { hex } from "@scure/base";
import { decodeProtectedHeader } from "jose";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { accountFromMnemonic, checkedMnemonic, newMnemonic } from "../../src/keys/account.ts";
import { openKeyring } from "../../src/keys/keyring.ts";
import { keyFromMnemonic, loadOrCreateNodeKey, loadOrCreateValidatorKey, readKey } from "../../src/keys/node-keys.ts";

const words = "test test test test test test test test test test test junk";
const rounds = 1000;
const dir = tempDir(beforeEach, afterEach);

describe("accounts", () => {
  it("match those that wallets derive from the same mnemonic", async () => {
    const { address } = await accountFromMnemonic(checkedMnemonic(`  ${words.toUpperCase()}\n`));
    expect(hex.encode(address)).toBe("f39fd6e51aad88f6f4ce6ab8827279cfffb92266");
    expect(newMnemonic().split(" ")).toHaveLength(24);
    expect(() => checkedMnemonic("test secretword")).toThrow(/^(?!.*secretword).*BIP-39/);
  });
});

describe("a keyring", () => {
  it("returns the stored key after reopening, from encrypted files with mezod's names", async () => {
    const account = await accountFromMnemonic(words);
    const keyring = await openKeyring({ dir, password: "correct horse", rounds });
    await keyring.add("mezo-node-0-key", account);
    const again = await openKeyring({ dir, password: "correct horse", rounds });
    expect(await again.get("mezo-node-0-key")).toEqual(account);
    expect(await again.names()).toEqual(["mezo-node-0-key"]);
    const files = ["f39fd6e51aad88f6f4ce6ab8827279cfffb92266.address", "keyhash", "mezo-node-0-key.info"];
    expect((await readdir(dir)).sort()).toEqual(files);
    const sealed = await readFile(join(dir, "mezo-node-0-key.info"), "utf8");
    expect(decodeProtectedHeader(sealed)).toMatchObject({ alg: "PBES2-HS256+A128KW", enc: "A256GCM", p2c: rounds });
  });

  it("refuses a wrong password, a duplicate name or account, and names that are paths", async () => {
    const keyring = await openKeyring({ dir, password: "correct horse", rounds });
    const account = await accountFromMnemonic(words);
    await keyring.add("a", account);
    await expect(openKeyring({ dir, password: "wrong horse", rounds })).rejects.toThrow("not the password");
    await expect(keyring.add("b", account)).rejects.toMatchObject({ code: "exists" });
    await expect(keyring.add("a", await accountFromMnemonic(newMnemonic()))).rejects.toMatchObject({ code: "exists" });
    await expect(keyring.get("../a")).rejects.toMatchObject({ code: "usage" });
    await expect(keyring.get("c")).rejects.toMatchObject({ code: "missing" });
    await writeFile(join(dir, "c.info"), "damaged");
    await expect(keyring.get("c")).rejects.toMatchObject({ code: "invalid" });
  });
});

describe("a node's keys", () => {
  it("are kept once they exist, and can be recovered from their mnemonic", async () => {
    const path = join(dir, "priv_validator_key.json");
    const key = await loadOrCreateValidatorKey(path, () => keyFromMnemonic(words));
    expect(await loadOrCreateValidatorKey(path)).toEqual(key);
    expect(await readKey(path)).toEqual(keyFromMnemonic(words));
    expect(JSON.parse(await readFile(path, "utf8"))).toMatchObject({
      address: key.id.toUpperCase(),
      pub_key: { type: "tendermint/PubKeyEd25519" },
      priv_key: { type: "tendermint/PrivKeyEd25519" },
    });
  });

  it("are refused if their file is damaged, which is neither replaced nor quoted in the error", async () => {
    const path = join(dir, "node_key.json");
    await loadOrCreateNodeKey(path);
    const text = await readFile(path, "utf8");
    const value = JSON.parse(text).priv_key.value;
    const damaged = text.replace(value, `AAAA${value.slice(4)}`);
    await writeFile(path, damaged);
    const error = await loadOrCreateNodeKey(path).catch((thrown) => thrown);
    expect(error).toMatchObject({ code: "invalid" });
    expect(error.message).not.toContain(value.slice(4, 20));
    await writeFile(path, damaged.slice(0, -10));
    await expect(loadOrCreateNodeKey(path)).rejects.toThrow(/: no valid JSON/);
    expect(await readFile(path, "utf8")).toBe(damaged.slice(0, -10));
  });
});
