/** The drill's client, where members serve TLS and ask who comes. */
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { KubeError } from "@coracle/kube";
import { program, tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { drill } from "../src/drill.ts";
import type { ProcessGroup } from "../src/testing/process-group.ts";
import { makeCertificates } from "./certificates.ts";
import { RawClient } from "./etcd/testing.ts";
import { processGroup } from "./process-group.ts";

const dir = tempDir(beforeEach, afterEach);
let group: ProcessGroup | undefined;
afterEach(() => group?.[Symbol.asyncDispose]());

it.runIf(program("openssl") !== undefined)(
  "the drill's client logs in with the Secret's credentials, and again after a member restarts",
  async () => {
    group = processGroup({ dir: join(dir, "group"), size: 1, env: { ...makeCertificates(dir), BCRYPT_COST: "4" } });
    const member = async () => {
      const { address } = await group!.start("w-0");
      const [host = "", port] = address.split(":");
      return { name: "w-0", host, port: Number(port) };
    };
    const found = await member();
    const secret = { user: "root", password: "all\n", "ca.crt": readFileSync(join(dir, "ca.crt"), "utf8") };
    const access = { members: () => [found], secret: async (_: string, key: string) => secret[key] };
    const client = drill.connect(access);
    const perform = (input) => client.perform("a", input);
    await expect
      .poll(() => perform({ op: "set", value: "1" }), { timeout: 30_000 })
      .toEqual({ kind: "done", output: "OK", member: "w-0" });

    const etcd = new RawClient(Number(group.members[0]?.etcdAddress.split(":")[1]), readFileSync(join(dir, "ca.crt")));
    await etcd.answer("Auth/UserAdd", { name: "root", password: "all" });
    await etcd.answer("Auth/UserGrantRole", { user: "root", role: "root" });
    await etcd.answer("Auth/AuthEnable", {});
    etcd.close();
    // On a busy machine, an answer may take longer than the drill waits.
    await expect.poll(() => perform({ op: "get" })).toEqual({ kind: "done", output: "1", member: "w-0" });
    await expect.poll(() => drill.unsettled(access, 1)).toBeUndefined();
    const port = Number(group.members[0]?.etcdAddress.split(":")[1]);
    const workload = drill.workloads.counters.connect({ ...access, members: () => [{ ...found, port }] }, 0);
    const readCounter = () => workload.perform("a", { op: "get", counter: 0 }, new AbortController().signal);
    await expect.poll(readCounter, { timeout: 30_000 }).toEqual({
      kind: "done",
      output: 0,
      member: "w-0",
      commands: ["etcdctl get a:0", "printf '%s\\n' '' 'get a:0' '' '' | etcdctl txn"],
      replies: [],
    });
    await group.members[0]?.kill("SIGKILL");
    await member();
    await expect
      .poll(() => perform({ op: "get" }), { timeout: 30_000 })
      .toEqual({ kind: "done", output: "1", member: "w-0" });
    await expect.poll(readCounter, { timeout: 30_000 }).toMatchObject({ kind: "done" });
    workload.close();
  },
  90_000,
);

it("the drill's client uses plaintext if the pods' probes do, even if the Secret has a CA", async () => {
  const { port, close } = await plainServer();
  try {
    const outcomeOf = (servesTls?: boolean) =>
      drill
        .connect({
          members: () => [{ name: "w-0", host: "127.0.0.1", port, servesTls }],
          secret: async (_: string, key: string) => (key === "ca.crt" ? "" : undefined),
        })
        .perform("a", { op: "get" });
    expect(await outcomeOf(false)).toEqual({ kind: "done", output: "1", member: "w-0" });
    for (const servesTls of [true, undefined]) expect((await outcomeOf(servesTls)).kind).not.toBe("done");
  } finally {
    close();
  }
});

it("a client that stays with a member asks no other when that one is down", async ({ onTestFinished }) => {
  const [down, up] = [await plainServer(), await plainServer()];
  down.close();
  onTestFinished(() => void up.close());
  const members = [down, up].map(({ port }, n) => ({ name: `w-${n}`, host: "127.0.0.1", port }));
  const access = { members: () => members, secret: async () => undefined };
  for (const [member, kind] of Object.entries({ "w-0": "refused", "w-1": "done" })) {
    const client = drill.connectTo(access, member);
    for (const key of ["a", "b"]) expect(await client.perform(key, { op: "get" })).toMatchObject({ kind, member });
  }
});

/** Answers every request as a member would that holds the value 1, and knows no TLS. */
async function plainServer() {
  const server = createServer((_, response) => response.end('{"value":"1"}'));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { port: (server.address() as AddressInfo).port, close: () => server.close() };
}

it("the drill's client still tries to connect if reading the Secret is forbidden", async () => {
  const access = {
    members: () => [{ name: "w-0", host: "127.0.0.1", port: 1 }],
    secret: () => Promise.reject(new KubeError("forbidden", "no")),
  };
  const outcome = await drill.connect(access).perform("a", { op: "get" });
  expect(outcome).toMatchObject({ kind: "refused", reason: expect.stringContaining("127.0.0.1:1") });
});
