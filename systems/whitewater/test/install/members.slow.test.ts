/** Three real members without data, which speak TLS, install an archive. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { backupNow, installBackup, openDestination } from "@coracle/backup/archive";
import { eventually, program, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { createBackupSystem } from "../../src/archive/system.ts";
import { requestJson } from "../../src/cli/client.ts";
import { makeCertificates } from "../certificates.ts";
import { processGroup } from "../process-group.ts";

const dir = tempDir(beforeAll, afterAll);
const VALUE = "x".repeat(900_000);
let env: Record<string, string>;
let options: Parameters<typeof installBackup>[1];

async function cluster(name, size, settings = {}) {
  const group = processGroup({ dir: join(dir, name), size, env: { ...env, ...settings } });
  const ca = await readFile(env.TLS_CA_FILE);
  const ask = (request, endpoints = group.endpoints) =>
    requestJson({ endpoints, timeoutMs: 30_000, ca, secretFile: env.MEMBERS_SECRET_FILE }, request);
  const askEach = (path) =>
    Promise.all(group.endpoints.map((each) => eventually(() => ask({ path }, [each]), undefined, 120_000)));
  const start = async () => {
    for (let n = 0; n < size; n++) await group.start(`w-${n}`);
    return askEach("/v1/log/end");
  };
  const [end] = await start();
  const system = createBackupSystem({ ...env, WHITEWATER_ENDPOINTS: group.endpoints.join() });
  return { group, end, system, ask, askEach, start, [Symbol.asyncDispose]: () => group[Symbol.asyncDispose]() };
}

describe.runIf(program("openssl"))("members without data", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    env = { ...makeCertificates(dir), MEMBERS_SECRET_FILE: join(dir, "secret") };
    await writeFile(env.MEMBERS_SECRET_FILE, "a secret of the members");
    await using lost = await cluster("lost", 1);
    for (const key of "abc") await lost.ask({ method: "PUT", path: `/v1/kv/${key}`, body: VALUE });
    await mkdir(join(dir, "archive"));
    const destination = await openDestination(`file://${join(dir, "archive")}`);
    options = { destination, scratch: dir, store: (await backupNow(lost.system, { destination, scratch: dir })).store };
    expect(await installBackup(lost.system, options)).toEqual({ unsuited: "w-0 has data" });
  }, 120_000);

  it("install it beside the log while a client retries, and keep it through kills and a lost disk", async () => {
    await using empty = await cluster("empty", 3, { START_FROM_BACKUP: "true" });
    const { group, system, ask, askEach, end } = empty;
    const writing = eventually(() => ask({ method: "PUT", path: "/v1/kv/order", body: "paid" }), undefined, 200_000);
    expect(await installBackup(system, options)).toMatchObject({
      outcome: "installed",
      summary: "3 keys as of revision 4",
    });
    await writing;
    for (const { raft } of await askEach("/v1/status")) expect(raft.logBytes).toBeLessThan(VALUE.length);
    const before = `/v1/log?cluster=${end.clusterId}&term=${end.term}&index=${end.index}`;
    await expect(ask({ path: before })).rejects.toMatchObject({ code: "log-gap" });
    expect(await installBackup(system, options)).toMatchObject({ outcome: "repeated" });

    await group[Symbol.asyncDispose]();
    await group.wipe("w-2");
    await empty.start();
    for (const { kvs, revision } of await askEach("/v1/kv/?prefix")) {
      expect(kvs.map(({ value }) => value === VALUE || value)).toEqual([true, true, true, "paid"]);
      expect(revision).toBeGreaterThan(1e15);
    }
  });

  it("install it into a new store that serves, and refuse clients from its first byte until then", async () => {
    await using fresh = await cluster("fresh", 3);
    const { system, ask } = fresh;
    const put = () => ask({ method: "PUT", path: "/v1/kv/order", body: "paid" });
    const command = new AbortController();
    const review = () => {
      command.abort(new Error("killed"));
      return { summary: "" };
    };
    const survey = async (...args) => ({ ...(await system.install.survey(...args)), review });
    const killed = { ...system, install: { ...system.install, survey } };
    await expect(installBackup(killed, { ...options, signal: command.signal })).rejects.toThrow("killed");
    await expect(put()).rejects.toThrow("waits for its restore");
    const writing = eventually(put, undefined, 200_000);
    expect(await installBackup(system, options)).toMatchObject({ outcome: "installed" });
    await writing;
    expect((await ask({ path: "/v1/kv/?prefix" })).kvs.map(({ key }) => key)).toEqual(["a", "b", "c", "order"]);
  });

  it("are sent nothing that exceeds their quota, and a dry run says so too", async () => {
    await using small = await cluster("small", 1, { START_FROM_BACKUP: "true", QUOTA_MIB: "1" });
    for (const isDryRun of [true, false])
      await expect(installBackup(small.system, { ...options, isDryRun })).rejects.toThrow("w-0 needs a quota of 3 MiB");
  });
});
