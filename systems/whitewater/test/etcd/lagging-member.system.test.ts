import { expect, it, onTestFinished } from "vitest";
import { createAuth } from "../../src/auth/auth.ts";
import { serveEtcd } from "../../src/etcd/serve.ts";
import { encodeCommand } from "../../src/store/commands.ts";
import { localKv } from "../kv/local-raft.ts";
import { RawClient } from "./testing.ts";

it.each([
  ["Auth/AuthStatus", encodeCommand("roleAdd", { name: "a" }), { authRevision: "2" }],
  ["Maintenance/Alarm", encodeCommand("alarm", { action: 1, memberId: 1n, alarm: 1 }), { alarms: [{ alarm: 1 }] }],
])("%s at a lagging member includes what was committed before", async (path, committed, expected) => {
  const { kv, store, raft } = localKv();
  raft.readBarrier = async () => void (await raft.propose(committed));
  const auth = createAuth({ kv, store, raft });
  const server = await serveEtcd({ kv, auth, raft, host: "127.0.0.1", port: 0 });
  const client = new RawClient(server.port);
  onTestFinished(async () => {
    client.close();
    await server.stop(0);
    await auth.stop();
  });
  expect(await client.answer(path, {})).toMatchObject(expected);
});
