/** Users on a running cluster: members come and go, and each must know who may do what. */

import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Outcome, RawClient } from "../etcd/testing.ts";
import { processGroup } from "../process-group.ts";

const dir = tempDir(beforeAll, afterAll);
const group = processGroup({ dir, flags: ["--bcrypt-cost", "4"] });
beforeAll(() => group.startAll(), 90_000);
afterAll(() => group[Symbol.asyncDispose]());

async function ask(name: string, path: string, request: object, token?: string): Promise<Outcome> {
  const address = group.members.find((member) => member.name === name)?.etcdAddress ?? "";
  const client = new RawClient(Number(address.split(":")[1]));
  try {
    return await client.call(path, request, token);
  } finally {
    client.close();
  }
}

/** Polls, because there may be no leader for a while. */
const eventually = (name: string, path: string, request: object, token?: string) =>
  expect.poll(() => ask(name, path, request, token), { timeout: 30_000, interval: 100 });

const key = Buffer.from("a");

it("users and tokens are shared by all members, and can be set up only when every member answers", async () => {
  const leader = (await group.until(({ leader }) => leader !== null)).leader?.name ?? "";
  const [one = "", other = ""] = group.members.map(({ name }) => name).filter((name) => name !== leader);
  const root = { name: "root", password: "all" };
  await group.members.find(({ name }) => name === other)?.kill("SIGKILL");
  expect(await ask(one, "Auth/UserAdd", root)).toMatchObject({ code: 9, message: expect.stringContaining(other) });
  await group.start(other);
  await eventually(one, "Auth/UserAdd", root).toHaveProperty("ok");
  // A read waits until the restarted member has caught up.
  expect(await ask(other, "KV/Range", { key })).toHaveProperty("ok");
  expect(await ask(other, "Auth/UserGrantRole", { user: "root", role: "root" })).toHaveProperty("ok");
  expect(await ask(leader, "Auth/AuthEnable", {})).toHaveProperty("ok");
  const outcome = await ask(one, "Auth/Authenticate", root);
  const { token } = (outcome as { ok: { token: string } }).ok;
  for (const name of [leader, one, other]) {
    expect(await ask(name, "KV/Put", { key }, token)).toHaveProperty("ok");
    expect(await ask(name, "KV/Put", { key })).toMatchObject({ code: 3, message: "etcdserver: user name is empty" });
  }

  await group.members.find(({ name }) => name === leader)?.kill("SIGKILL");
  await eventually(other, "KV/Put", { key }, token).toHaveProperty("ok");
  await group.start(leader);
  // It reads the log again after the restart, but accepts no earlier tokens.
  await eventually(leader, "KV/Range", { key }, token).toMatchObject({ code: 16 });
  await eventually(leader, "KV/Range", { key }).toMatchObject({ code: 3 });
  await eventually(leader, "Auth/Authenticate", root).toHaveProperty("ok");
}, 90_000);
