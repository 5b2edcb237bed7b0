/** Replaces Raft in tests that are not about it. It applies entries at once, and can be told to refuse them. */
import type { RaftStatus } from "@coracle/raft";
import { onTestFinished } from "vitest";
import { createKv, type KvOptions } from "../../src/kv/kv.ts";
import { createStore } from "../../src/store/store.ts";

const id = "00000000000000a1";

export function localRaft(store = createStore()) {
  let index = 0;
  const status: { role: RaftStatus["role"]; leader: string | undefined } = { role: "leader", leader: id };
  const proposed: Uint8Array[] = [];
  const listeners = new Set<(status: RaftStatus) => void>();
  const raft: KvOptions["raft"] = {
    async propose(command) {
      proposed.push(command);
      return (await store.apply([{ index: ++index, term: 1, command }]))[0];
    },
    async readBarrier() {},
    subscribe(listener) {
      listeners.add(listener);
      listener(raft.status());
      return () => listeners.delete(listener);
    },
    status: () => ({
      id,
      clusterId: "00000000000000c1",
      term: 1,
      firstIndex: 1,
      lastIndex: index,
      commitIndex: index,
      appliedIndex: index,
      members: [],
      committed: { members: [], removed: [] },
      progress: [],
      logBytes: 0,
      snapshotIndex: 0,
      ...status,
    }),
  };
  const follow = (leader: string | undefined): void => {
    Object.assign(status, { role: "follower", leader });
    for (const listener of listeners) listener(raft.status());
  };
  return { raft, store, status, proposed, follow };
}

/** The key-value service on such a log. It is stopped at the end of the test. */
export function localKv(options: Partial<KvOptions> = {}) {
  const local = localRaft(options.store);
  const kv = createKv({ ...local, ...options });
  onTestFinished(() => kv.stop());
  return { ...local, kv };
}
