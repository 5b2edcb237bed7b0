import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import {
  exportText,
  importKey,
  isNeverExported,
  keyText,
  markExported,
  readKey,
  readOrCreateKey,
  scrubKey,
} from "../../src/signer/key.ts";
import { tempDir } from "../support/temporary.ts";

const dir = tempDir();

/** The first vector of BIP 340. */
const THREE = "3".padStart(64, "0");
const PUBLIC = "f9308a019258c31049344f85f89d5229b531c845836f99b08601f113bce036f9";

it("a signer creates its key once, in a file that only its owner can read", async () => {
  const file = join(dir, "new", "signer.key");
  const { publicKey } = await readOrCreateKey(file);
  expect((await readOrCreateKey(file)).publicKey).toBe(publicKey);
  expect(statSync(file).mode & 0o777).toBe(0o600);
});

it("a signer neither overwrites nor prints a key file that has no valid key", async () => {
  const file = join(dir, "damaged");
  writeFileSync(file, "secret words");
  await expect(readOrCreateKey(file)).rejects.toMatchObject({
    code: "config",
    message: expect.not.stringContaining("secret words"),
  });
  expect(readFileSync(file, "utf8")).toBe("secret words");
});

it("a signer keeps its former key when it imports another", async () => {
  const file = join(dir, "replaced");
  const former = await readOrCreateKey(file);
  const { formerFile } = await importKey(file, `0x${THREE}\n`);
  expect((await readKey(file))?.publicKey).toBe(PUBLIC);
  expect(readFileSync(formerFile, "utf8")).toBe(keyText(former));
  expect(await importKey(file, THREE)).toEqual({ publicKey: PUBLIC });
});

it.each(["", "12", "0".repeat(64), "f".repeat(64)])("a signer refuses to import the key %j", async (text) => {
  const file = join(dir, "never");
  await expect(importKey(file, text)).rejects.toMatchObject({ code: "usage" });
  expect(await readKey(file)).toBeUndefined();
});

it.each([
  ["has a flipped bit", (file) => writeFileSync(file, THREE.replace("3", "7"))],
  ["is gone", rmSync],
])("a signer whose key file %s takes no other key, and saves the one in its memory", async (name, damage) => {
  const file = join(dir, name);
  await importKey(file, THREE);
  const key = await readOrCreateKey(file);
  damage(file);
  await expect(readOrCreateKey(file)).rejects.toThrow(`${file} is damaged`);
  await expect(scrubKey(file, key)).rejects.toThrow(`${file} is damaged`);
  await importKey(file, readFileSync(`${file}.recovered`, "utf8"));
  expect((await readOrCreateKey(file)).publicKey).toBe(PUBLIC);
});

it("a damaged fingerprint does not stop a signer whose key is intact", async () => {
  const file = join(dir, "fingerprint");
  await importKey(file, THREE);
  writeFileSync(`${file}.check`, readFileSync(`${file}.check`, "utf8").replace(':"', ':"0'));
  expect((await readKey(file))?.publicKey).toBe(PUBLIC);
});

it("an export with CUSTODY is imported, also with a BOM and CRLF, and both signers then know of a copy", async () => {
  const [file, other] = ["exported", "imported-with-custody"].map((name) => join(dir, name));
  const key = await readOrCreateKey(file);
  expect(isNeverExported(file, key)).toBe(true);
  await markExported(file, key);
  const copy = `\ufeff${exportText(key, `0;1:${PUBLIC}`).replaceAll("\n", "\r\n")}`;
  expect(await importKey(other, copy)).toEqual({ publicKey: key.publicKey });
  for (const each of [file, other]) expect(isNeverExported(each, key)).toBe(false);
});
