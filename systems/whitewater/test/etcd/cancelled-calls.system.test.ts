import { once } from "node:events";
import { RaftError } from "@coracle/raft";
import { expect, it, onTestFinished } from "vitest";
import { createAuth } from "../../src/auth/auth.ts";
import { serveEtcd } from "../../src/etcd/serve.ts";
import { localKv } from "../kv/local-raft.ts";
import { RawClient } from "./testing.ts";

const key = Buffer.from("a");

it.each([
  ["KV/Put", { key }],
  ["KV/Range", { key }],
  ["KV/DeleteRange", { key }],
  ["KV/Txn", { success: [{ requestPut: { key } }] }],
])("%s that waits for a leader is withdrawn when its client gives up", async (path, request) => {
  const local = localKv();
  const { kv, raft } = local;
  const auth = createAuth(local);
  const server = await serveEtcd({ kv, auth, raft, host: "127.0.0.1", port: 0 });
  const client = new RawClient(server.port);
  onTestFinished(async () => {
    client.close();
    await server.stop(100);
    await auth.stop();
  });
  local.follow(undefined);
  const waiting = new Promise<AbortSignal | undefined>((resolve) => {
    raft.readBarrier = async (signal) => {
      resolve(signal);
      if (signal) await once(signal, "abort");
      throw new RaftError("no-leader", "the caller gave up");
    };
    raft.propose = (_, signal) => raft.readBarrier(signal);
  });
  const call = client.begin(path, request);
  const signal = await waiting;
  expect(signal?.aborted).toBe(false);
  call.cancel();
  await once(signal, "abort");
});
