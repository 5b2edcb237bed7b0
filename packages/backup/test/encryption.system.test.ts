import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { program, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { decrypt, encrypt, generateKeyFile, parseIdentities, parseRecipients } from "../src/encryption.ts";

async function* chunksOf(bytes: Uint8Array, failure?: Error) {
  yield bytes;
  if (failure) throw failure;
}

const dir = tempDir(beforeAll, afterAll);
const age = program("age");
const keyFile = await generateKeyFile();
const identities = parseIdentities(keyFile, "key");
const recipients = await parseRecipients(keyFile, "key");
const plain = randomBytes(150_000);
const sealed = await buffer(encrypt(recipients, chunksOf(plain)));
const open = (bytes: Uint8Array, keys = identities) => buffer(decrypt(keys, chunksOf(bytes), "object"));

it("decrypts with a key file that Windows has saved", async () => {
  const keys = parseIdentities(`\uFEFF${keyFile.replaceAll("\n", "\r\n")}`, "key");
  expect((await open(sealed, keys)).equals(plain)).toBe(true);
});

it.skipIf(!age)("writes what age decrypts", async () => {
  const path = join(dir, "key");
  await writeFile(path, keyFile);
  expect(execFileSync(age as string, ["--decrypt", "-i", path], { input: sealed }).equals(plain)).toBe(true);
});

it("tells a wrong key from damage and from a broken download", async () => {
  await expect(open(sealed, [])).rejects.toMatchObject({ code: "wrong-key" });
  await expect(open(sealed, parseIdentities(await generateKeyFile(), ""))).rejects.toMatchObject({ code: "wrong-key" });
  for (const damaged of [sealed.subarray(0, 0), sealed.subarray(0, -1), sealed.with(70_000, ~sealed.readUInt8(70_000))])
    await expect(open(damaged)).rejects.toMatchObject({ code: "damaged" });
  const failure = new Error("reset");
  await expect(buffer(decrypt(identities, chunksOf(sealed, failure), "object"))).rejects.toBe(failure);
  await expect(buffer(encrypt(recipients, chunksOf(plain, failure)))).rejects.toBe(failure);
});

it("never quotes a mistyped private key", async () => {
  const cut = (identities[0] as string).slice(0, -1);
  for (const refused of [() => open(sealed, [cut]), () => parseRecipients(cut, "key")])
    await expect(refused()).rejects.toMatchObject({ code: "bad-setting", message: expect.not.stringContaining(cut) });
});

it("reads no faster than its reader, and closes the content when the reader leaves", async () => {
  let chunks = 0;
  let isClosed = false;
  async function* content() {
    try {
      while (++chunks < 200) yield plain;
    } finally {
      isClosed = true;
    }
  }
  for await (const _ of decrypt(identities, encrypt(recipients, content()), "object")) {
    await nextTurn();
    break;
  }
  await expect.poll(() => isClosed).toBe(true);
  expect(chunks).toBeLessThan(20);
});
