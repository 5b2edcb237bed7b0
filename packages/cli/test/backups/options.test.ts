import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { generateKeyFile } from "@coracle/backup/archive";
import { describe, expect, it } from "vitest";
import { restoreRequestOf } from "../../src/backups/restore-request.ts";
import { urlOf } from "../../src/backups/settings.ts";
import { checkSetup } from "../../src/backups/setup.ts";
import { findSystem } from "../../src/deployment/systems.ts";
import { tempDir } from "../temp-dir.ts";

describe("restore", () => {
  const TIME = "2026-01-01T00:00:00Z";
  const request = async (name, flags) => restoreRequestOf({ dir: tempDir() }, await findSystem(name), flags);

  it.each([
    ["kvstore", {}, "job"],
    ["kvstore", { from: "kvstore-20260101T020000Z-e3-i9.kvbackup" }, "job"],
    ["kvstore", { from: "/backup/replaced-1.kvbackup" }, "job"],
    ["kvstore", { from: "redis://old:6379" }, "job"],
    ["kvstore", { from: "./mistyped" }, "local"],
    ["kvstore", { from: relative(".", import.meta.filename) }, "local"],
    ["kvstore", { from: "s3://bucket/a", toTime: TIME }, "url"],
    ["kvstore", { toTime: TIME }, "agent"],
    ["mezo", {}, "local"],
  ])("of %s with %o reads from: %s", async (name, flags, source) => {
    expect((await request(name, flags)).source).toBe(source);
  });

  it.each([
    ["kvstore", { from: "latest", toTime: TIME }, /--to-time needs a destination/],
    ["kvstore", { toTime: "2026-01-01T00:00:00" }, /zone/],
    ["kvstore", { only: "kvstore-0" }, /pod by pod/],
    ["kvstore", { shard: "" }, /--shard is empty/],
    ["mezo", { from: "" }, /--from is empty/],
    ["mezo", { shard: "1" }, /no shards/],
    ["mezo", { backupKey: "mistyped.key" }, /does not exist/],
  ])("of %s refuses %o", (name, flags, message) => expect(request(name, flags)).rejects.toThrow(message));

  it("goes by what is at a path, and not by its spelling", async () => {
    const [archive, single] = [tempDir(), tempDir()];
    mkdirSync(join(archive, "kvstore/s1/catalogue"), { recursive: true });
    writeFileSync(join(single, "a.kvbackup"), "");
    for (const from of [archive, join(archive, "kvstore"), relative(".", join(archive, "kvstore/s1"))])
      for (const flags of [{}, { toTime: TIME }])
        expect((await request("kvstore", { from, ...flags })).source).toBe("url");
    expect(await request("kvstore", { from: `file://${single}` })).toMatchObject({ source: "local", from: single });
    await expect(request("kvstore", { from: single, toTime: TIME })).rejects.toThrow("is a single backup");
  });
});

describe("up", () => {
  const BUCKET = "s3://bucket/a?endpoint=http://127.0.0.1:1";
  function setup(flags, facts = {}) {
    const backup = join(tempDir(), "backup.mjs");
    writeFileSync(backup, 'export const backupSystem = { name: "chain", hasPrivateKeys: true };');
    return checkSetup({ name: "chain", backup }, flags, {
      clusterDir: "/home/cluster",
      hasSecret: true,
      env: {},
      ...facts,
    });
  }

  it.each([
    [{ backupTo: BUCKET }, {}, /private keys/],
    [{ backupTo: BUCKET }, { hasSecret: false }, /Set both/],
    [{ backupTo: BUCKET }, { env: { AWS_SESSION_TOKEN: "t" } }, /expire/],
    [{ backupTo: BUCKET }, { clusterDir: undefined }, /can't reach/],
    [{ backupTo: BUCKET, backupClaim: "nfs" }, {}, /--backup-claim needs/],
    [{ backupTo: "file:///a" }, { clusterDir: undefined }, /--backup-claim/],
    [{ backupTo: "file:///home/cluster/a" }, {}, /deleted with the cluster/],
    [{ backupTo: "file:///a", backupSchedule: "nightly" }, {}, /nightly/],
    [{ backupTo: "file:///a", backupKey: "AGE-SECRET-KEY-1X" }, {}, /not the key itself/],
    [{ backupTo: "file:///a", backupInterval: "1h" }, {}, /from 100ms to 10s/],
    [{ backupTo: `${BUCKET}&as-of=2026-01-01T00:00:00Z` }, {}, /can only be read/],
    [{ backupTo: BUCKET, backupCa: import.meta.filename }, {}, /no certificate/],
    [{ backupTo: BUCKET, backupProxy: "socks5://127.0.0.1:1" }, {}, /--backup-proxy must be/],
    [{ backupProxy: "localhost:1" }, { clusterDir: undefined }, /can't reach the proxy/],
    [{ backupTo: "of" }, {}, /no folder of/],
    [{ backupRetention: "7d" }, {}, /no destination/],
  ])("refuses %o with %o", (flags, facts, message) => expect(setup(flags, facts)).rejects.toThrow(message));

  it("gives the agent this shell's proxy, with its password in the Secret, and keeps it until it is turned off", async () => {
    const flags = { backupTo: BUCKET, backupKey: join(tempDir(), "key") };
    const [env, secret] = [{ http_proxy: "me:word@127.0.0.1:2" }, { AWS_ACCESS_KEY_ID: "id" }];
    const { settings, credentials } = await setup(flags, { env, secret });
    expect(settings.variables).toEqual({ BACKUP_URL: BUCKET, BACKUP_RECIPIENTS: expect.any(String) });
    expect(credentials).toEqual({ ...secret, HTTP_PROXY: "http://me:word@host.coracle.internal:2/" });
    const facts = { installed: settings, secret: credentials };
    expect(await setup({}, facts)).toEqual({ settings });
    expect((await setup({ backupProxy: "off" }, facts)).credentials).toEqual(secret);
    expect((await setup({ backupNoProxy: "localhost" }, facts)).settings.variables).toMatchObject({
      BACKUP_URL: "s3://bucket/a?endpoint=http://host.coracle.internal:1",
      NO_PROXY: "localhost,host.coracle.internal",
    });
    const elsewhere = await setup({ ...flags, backupTo: "s3://bucket" }, { env, secret, clusterDir: undefined });
    expect(JSON.stringify(elsewhere)).not.toContain("_PROXY");
  });

  it("never replaces the installed key by one that it makes up", async () => {
    const backupKey = join(tempDir(), "key");
    const { settings: installed } = await setup({ backupTo: "file:///a", backupKey });
    await expect(setup({ backupKey }, { installed })).rejects.toThrow(installed.variables.BACKUP_RECIPIENTS);
    writeFileSync(backupKey, await generateKeyFile());
    expect((await setup({ backupKey }, { installed })).settings).not.toEqual(installed);
  });

  it("takes the path of an archive, and names that archive if it is given a part", async () => {
    const archive = tempDir();
    mkdirSync(join(archive, "chain/s1/catalogue"), { recursive: true });
    expect((await setup({ backupTo: archive })).settings.folder).toBe(archive);
    await expect(setup({ backupTo: join(archive, "chain") })).rejects.toThrow(
      new RegExp(`--backup-to '?file://${archive}'?\\.`),
    );
  });

  it("keeps the settings that are not given, and gives the agent only the public key", async () => {
    const backupKey = join(tempDir(), "key");
    const first = await setup({ backupTo: "file:///a", backupKey, backupRetention: "30d", backupInterval: "5s" });
    expect(existsSync(backupKey)).toBe(false);
    const { settings } = await setup({ backupTo: BUCKET }, { installed: first.settings });
    expect(settings).toEqual({
      variables: {
        BACKUP_URL: "s3://bucket/a?endpoint=http://host.coracle.internal:1",
        BACKUP_INTERVAL: "5s",
        BACKUP_RETENTION: "30d",
        BACKUP_RECIPIENTS: expect.stringMatching(/^age1\w+$/),
      },
    });
    expect([first.settings, settings].map(urlOf)).toEqual(["file:///a", BUCKET]);
  });
});
