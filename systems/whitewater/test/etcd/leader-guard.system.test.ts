import { Metadata } from "@grpc/grpc-js";
import { describe, expect, it } from "vitest";
import { createAuth } from "../../src/auth/auth.ts";
import { serveEtcd } from "../../src/etcd/serve.ts";
import { createKv } from "../../src/kv/kv.ts";
import { localRaft } from "../kv/local-raft.ts";
import { RawClient } from "./testing.ts";

describe("a stream that requires a leader", () => {
  it("ends when there is none, while other streams continue", async () => {
    const local = localRaft();
    const kv = createKv(local);
    const { raft } = local;
    const auth = createAuth({ kv, ...local });
    const server = await serveEtcd({ kv, auth, raft, host: "127.0.0.1", port: 0, leaderlessMs: 1 });
    const client = new RawClient(server.port);
    const metadata = new Metadata();
    metadata.set("hasleader", "true");
    const open = async (stream: ReturnType<RawClient["stream"]>) => {
      stream.write({ createRequest: { key: Buffer.from("a") } });
      await new Promise((resolve) => stream.once("data", resolve));
      stream.resume();
      return stream;
    };
    const silent = await open(client.stream("Watch/Watch"));
    const asking = await open(client.stream("Watch/Watch", metadata));
    expect(kv.status().watchers).toBe(2);
    const failure = new Promise((resolve) => asking.once("error", resolve));
    local.follow(undefined);
    expect(await failure).toMatchObject({ code: 14, details: "etcdserver: no leader" });
    expect(kv.status().watchers).toBe(1);
    silent.cancel();
    client.close();
    await server.stop(100);
    await auth.stop();
    kv.stop();
  });
});
