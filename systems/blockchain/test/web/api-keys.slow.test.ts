/**
 * Keys that nobody set are generated once and kept in a file that only its owner can read. Keys that were published as
 * examples are not accepted.
 */
import { spawnSync } from "node:child_process";
import { mkdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ownProgram, pathsOpenToOthers } from "@coracle/testing";
import { expect, it } from "vitest";
import { chosenKeys, keysPath, loadOrCreateKeys, readKeys } from "../../src/web/api-keys.ts";
import { newTempDir } from "../support/temp-dir.ts";
import { startNode } from "./support/nodes.ts";
import { startWeb } from "./support/server.ts";

it("generated API keys are random, distinct and persistent, in a file only its owner can read", async () => {
  const path = keysPath(join(await newTempDir(), "wallets", "wallets.dat"));
  const first = await loadOrCreateKeys(path, {});
  expect(first.created).toEqual(first.keys);
  expect(first.keys).toEqual({
    admin: expect.stringMatching(/^[0-9a-f]{32}$/),
    wallet: expect.stringMatching(/^[0-9a-f]{32}$/),
  });
  expect(first.keys.admin).not.toBe(first.keys.wallet);
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  expect(await loadOrCreateKeys(path, {})).toEqual({ keys: first.keys, created: {} });
  // A shell can read the file.
  const { stdout } = spawnSync("sh", ["-c", `. ${path}; echo $BITCOIN_API_WALLET_KEY`], { encoding: "utf8" });
  expect(stdout.trim()).toBe(first.keys.wallet);
});

it("the API key file is parsed with a shell's quoting and comments", async () => {
  const path = join(await newTempDir(), "api-keys.env");
  await writeFile(path, `\ufeffBITCOIN_API_ADMIN_KEY="a #1"  # ours\r\nBITCOIN_API_WALLET_KEY=b#2 # theirs\r\n`);
  expect(await readKeys(path)).toEqual({ admin: "a #1", wallet: "b#2" });
});

it("configured API keys take precedence over generated ones, except published default keys", async () => {
  const path = join(await newTempDir(), "api-keys.env");
  const chosen = chosenKeys({ bitcoinApiAdminKey: "mine", bitcoinApiWalletKey: "wallet-secret" });
  expect(chosen).toEqual({ admin: "mine" });
  const { keys } = await loadOrCreateKeys(path, chosen);
  expect(keys).toEqual({ admin: "mine", wallet: expect.stringMatching(/^[0-9a-f]{32}$/) });
  // The file contains no key that isn't in use.
  expect(await readKeys(path)).toEqual({ wallet: keys.wallet });
  await expect(loadOrCreateKeys(path, { admin: "same", wallet: "same" })).rejects.toMatchObject({ code: "config" });
  const own = join(path, "..", "none.env");
  await loadOrCreateKeys(own, { admin: "a", wallet: "b" });
  await expect(readFile(own)).rejects.toMatchObject({ code: "ENOENT" });
});

it.each(["admin-secret", "wallet-secret"])(
  "the published default key %s is refused, and the error says where the real keys are",
  async (key) => {
    const web = await startWeb();
    const { status, body } = await web.get("/api/wallet/wallets", { "X-API-Key": key });
    expect(status).toBe(401);
    expect(body.error).toContain("blockchain-secrets");
    expect(body.error).toContain("api-keys.env");
  },
);

it("a node by default listens on localhost, uses its generated keys, and keeps its folders private", async () => {
  const dir = await newTempDir();
  // Earlier versions created the folder with this mode.
  await mkdir(join(dir, "wallets"), { mode: 0o755 });
  await writeFile(join(dir, "wallets", "note"), "", { mode: 0o600 });
  const { url, host } = await startNode({
    dir,
    env: {
      NODE_IS_WEB_SERVER: "yes",
      WEB_HOST: "",
      BITCOIN_API_ADMIN_KEY: "admin-secret",
      BITCOIN_API_WALLET_KEY: "",
    },
  });
  expect(host).toBe("127.0.0.1");
  const keys = await readKeys(join(dir, "wallets", "api-keys.env"));
  const ask = async (path, key) => (await fetch(url + path, { headers: { "x-api-key": key } })).status;
  expect(await ask("/api/admin/peers", keys.admin)).toBe(200);
  expect(await ask("/api/admin/peers", keys.wallet)).toBe(403);
  expect(await ask("/api/wallet/wallets", keys.wallet)).toBe(200);
  expect(await ask("/api/admin/peers", "admin-secret")).toBe(401);
  expect(await pathsOpenToOthers(join(dir, "wallets"))).toEqual([]);
  expect(await pathsOpenToOthers(join(dir, "data", "blocks"))).toEqual([]);
}, 60_000);

it("`api-keys` creates the key file before the node's first start, and keeps existing keys", async () => {
  const dir = await newTempDir();
  const program = ownProgram("systems/blockchain/bin/blockchain.js");
  const run = () => spawnSync(process.execPath, [program, "api-keys"], { cwd: dir, env: {}, encoding: "utf8" });
  expect(run().stdout).toContain(join(dir, "wallets", "api-keys.env"));
  const keys = await readKeys(join(dir, "wallets", "api-keys.env"));
  expect(keys).toEqual({ admin: expect.any(String), wallet: expect.any(String) });
  expect(run().status).toBe(0);
  expect(await readKeys(join(dir, "wallets", "api-keys.env"))).toEqual(keys);
});
