import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeCertificate, program, tempDir } from "@coracle/testing";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { dialRaft } from "../src/http/dial.ts";
import { serveHttp } from "../src/http/server.ts";
import { followTls, readTls } from "../src/http/tls.ts";

const DAY_MS = 86_400_000;
const dir = tempDir(beforeAll, afterAll);
const read = (name: string) => readFileSync(join(dir, name), "utf8");
const poll = () => vi.advanceTimersByTime(1000);

/** Writes a member's files, and lets its listener notice them. */
function install(member: string, certificate: string, cas = ["old-ca"]) {
  const path = join(dir, member);
  const files = { certFile: `${path}.crt`, keyFile: `${path}.key`, caFile: `${path}.ca` };
  writeFileSync(files.certFile, read(`${certificate}.crt`));
  writeFileSync(files.keyFile, read(`${certificate}.key`));
  writeFileSync(files.caFile, cas.map((ca) => read(`${ca}.crt`)).join(""));
  poll();
  return files;
}

async function start(name: string) {
  const tls = install(name, "old");
  const server = await serveHttp({
    host: "127.0.0.1",
    port: 0,
    tls,
    limits: { maxConnections: 100, requestMs: 60_000 },
    context: { member: () => ({ raft: { accept: vi.fn() } }) },
    logger: { warn: vi.fn() },
  });
  onTestFinished(() => server.stop());
  return { tls, address: `127.0.0.1:${server.port}` };
}

const dial = async (from, to) => void (await dialRaft(to.address, from.tls, new AbortController().signal)).destroy();

describe.runIf(program("openssl"))("renewed TLS files", () => {
  beforeAll(() => {
    for (const name of ["old", "new"]) {
      makeCertificate(dir, `${name}-ca`);
      makeCertificate(dir, name, { by: `${name}-ca`, days: 5 });
    }
    makeCertificate(dir, "brief", { by: "old-ca", days: 1 });
  });
  beforeEach(() => void vi.useFakeTimers({ toFake: ["Date", "setInterval", "clearInterval", "setTimeout"] }));
  afterEach(() => void vi.useRealTimers());

  it("let members connect at every step of a change of CA, and refuse the old CA afterwards", async () => {
    const [a, b] = [await start("a"), await start("b")];
    const both = ["old-ca", "new-ca"];
    const steps = [
      { certificate: "old", cas: both },
      { certificate: "new", cas: both },
      { certificate: "new", cas: ["new-ca"] },
    ];
    for (const { certificate, cas } of steps)
      for (const member of ["a", "b"]) {
        install(member, certificate, cas);
        await Promise.all([dial(a, b), dial(b, a)]);
      }
    install("b", "old", both);
    await expect(dial(b, a)).rejects.toMatchObject({ code: "unreachable" });
    await expect(dial(a, b)).rejects.toThrow("certificate");
  });

  it.each([
    ["the key is another's", ({ keyFile }) => writeFileSync(keyFile, read("new.key"))],
    ["the CA is cut off", ({ caFile }) => writeFileSync(caFile, read("old-ca.crt").slice(0, 99))],
    ["the certificate is gone", ({ certFile }) => rmSync(certFile)],
  ])("are not used for dialing if %s", async (_, damage) => {
    const [a, b] = [await start("a"), await start("b")];
    damage(a.tls);
    poll();
    await expect(dial(a, b)).resolves.toBeUndefined();
  });

  it("with an expired certificate cause a warning, and replace only one that has expired too", () => {
    const [files, warn, use] = [install("a", "old"), vi.fn(), vi.fn()];
    onTestFinished(followTls(files, { warn }, use));
    vi.setSystemTime(Date.now() + 2 * DAY_MS);
    install("a", "brief");
    expect(use).not.toHaveBeenCalled();
    expect(readTls(files).cert).toBe(read("old.crt"));
    expect(warn).toHaveBeenLastCalledWith(expect.any(String), { problem: expect.stringContaining("only valid from") });
    vi.setSystemTime(Date.now() + 5 * DAY_MS);
    poll();
    expect(use).toHaveBeenCalledOnce();
    expect(warn).toHaveBeenCalledTimes(2);
  });
});
