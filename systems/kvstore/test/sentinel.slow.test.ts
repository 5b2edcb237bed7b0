/** Clients that are set up for Sentinel follow a real group, with passwords and mutual TLS. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { eventually, makeCertificate, program } from "@coracle/testing";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { tempDir } from "./support/fixtures.ts";
import { Group } from "./support/group.ts";
import { talk } from "./support/raw.ts";

const HOST = "127.0.0.1";
const redisCli = program("redis-cli") as string;

it.runIf(redisCli && program("openssl"))(
  "ioredis finds the new primary after SENTINEL FAILOVER, and after the primary stops",
  async () => {
    const dir = tempDir();
    const { certFile: caFile } = makeCertificate(dir, "ca");
    makeCertificate(dir, "tls", { by: "ca", altNames: `IP:${HOST}` });
    const app = makeCertificate(dir, "app", { by: "ca" });
    for (const name of ["store", "sentinel"]) writeFileSync(join(dir, name), `of the ${name}`);
    await using group = await Group.create(
      ...["--tls-dir", dir, "--tls-auth-clients", "yes", "--passwords-file", join(dir, "store")],
      ...["--sentinel-port", "0", "--sentinel-passwords-file", join(dir, "sentinel")],
    );
    group.leaseMs = 5000;
    await Promise.all(["kvstore-0", "kvstore-1", "kvstore-2"].map((id) => group.start(id)));
    const first = await group.settled();

    const tls = { ca: readFileSync(caFile), cert: readFileSync(app.certFile), key: readFileSync(app.keyFile) };
    const client = new Redis({
      name: "mymaster",
      // It learns of the other members from this one.
      sentinels: [{ host: HOST, port: first.replica.sentinel?.port }],
      // No `failoverDetector`, with which ioredis 5 can end for good (see sentinel.system.test.ts).
      ...{ password: "of the store", sentinelPassword: "of the sentinel" },
      ...{ tls, sentinelTLS: tls, enableTLSForSentinelMode: true, maxRetriesPerRequest: null },
    }).on("error", () => undefined);
    onTestFinished(() => client.disconnect());
    const writeOnPrimary = async (value: string) => {
      await client.sadd("written", value);
      return JSON.parse(String(await client.call("STATUS"))).id;
    };
    expect(await writeOnPrimary("first")).toBe(first.id);

    const commands = group.members.find(({ id }) => id !== first.id);
    const subscriber = new Redis({
      host: HOST,
      port: commands?.replica.sentinel?.port,
      password: "of the sentinel",
      tls,
    });
    onTestFinished(() => subscriber.disconnect());
    const switches: string[] = [];
    await subscriber.on("message", (_, text) => switches.push(text)).subscribe("+switch-master");
    let former = first;
    const failover = async () => {
      former = await group.settled();
      const login = [
        "--tls",
        "--cacert",
        caFile,
        "--cert",
        app.certFile,
        "--key",
        app.keyFile,
        "-a",
        "of the sentinel",
      ];
      const words = ["-p", String(commands?.replica.sentinel?.port), "sentinel", "failover", "mymaster"];
      return (await promisify(execFile)(redisCli, [...login, ...words])).stdout;
    };
    // On a busy machine, the successor may be too slow, and lead all the same. The next attempt then replaces it.
    await eventually(failover, (answer) => answer === "OK\n");
    const second = await group.settled();
    expect(await writeOnPrimary("second")).toBe(second.id);
    expect(second.id).not.toBe(former.id);
    while (!switches.at(-1)?.endsWith(` ${HOST} ${second.replica.server.port}`)) await once(subscriber, "message");
    subscriber.disconnect();

    await second.stop();
    await former.stop();
    expect(await writeOnPrimary("third")).toBe(group.members[0]?.id);
    expect((await client.smembers("written")).sort()).toEqual(["first", "second", "third"]);
    client.disconnect();
  },
);

it("wrong passwords on Sentinel's port are in ACL LOG and INFO", async () => {
  const dir = tempDir();
  writeFileSync(join(dir, "store"), "right");
  await using group = await Group.create("--sentinel-port", "0", "--passwords-file", join(dir, "store"));
  const { server, sentinel } = (await group.start("kvstore-0")).replica;
  await talk(sentinel?.port, "AUTH wrong\r\nHELLO 2 AUTH default guess\r\nAUTH right\r\nQUIT\r\n");
  const answer = await talk(server.port, "AUTH right\r\nACL LOG\r\nINFO stats\r\nQUIT\r\n");
  expect(answer).toMatch(new RegExp(`count\r\n:2\r\n.*auth.*laddr=${HOST}:${sentinel?.port}\r\n`, "s"));
  expect(answer).toContain("acl_access_denied_auth:2\r\n");
});
