import { fstatSync } from "node:fs";
import { type FileHandle, mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setImmediate as turn } from "node:timers/promises";
import { holdWrites, until } from "@coracle/testing";
import { createEndpoint, WireError } from "@coracle/wire";
import { expect, it, onTestFinished, vi } from "vitest";
import { decodeMessage, encodeMessage } from "../src/driver/codec.ts";
import { SnapshotStore } from "../src/driver/snapshot-store.ts";
import { bytes, Group } from "./support/group.ts";

it("the driver commits an entry only once the disk has it", async () => {
  const group = await Group.open(1);
  onTestFinished(() => group.close());
  const { raft } = group.get(1);
  await raft.propose(bytes("a"));
  const { commitIndex } = raft.status();

  const held = holdWrites();
  onTestFinished(held.release);
  const proposed = raft.propose(bytes("b"));
  await until(() => held.count > 0, "the write");
  await turn();
  expect(raft.status().commitIndex).toBe(commitIndex);
  held.release();
  expect(await proposed).toBe(2);
});

it("the driver grants a vote only once the disk has it", async () => {
  const group = await Group.open(2, { timing: { tickMs: 10, heartbeatMs: 20, electionMs: 600_000 } });
  onTestFinished(() => group.close());
  await group.crash(2);
  const [voter, { id, address }] = [await group.describe(1), await group.describe(2)];
  const heard: unknown[] = [];
  // It answers surveys as a member of an earlier version does.
  let surveys = 0;
  const request = () => Promise.reject(new WireError("remote", `invalid: survey ${++surveys}`));
  const candidate = createEndpoint({
    protocol: "raft/1",
    cluster: "blue",
    id,
    host: "127.0.0.1",
    port: Number(address.split(":")[1]),
    handlers: { request, message: (_, payload) => void heard.push(decodeMessage(payload)) },
  });
  onTestFinished(() => candidate.stop());
  await candidate.start();
  candidate.setPeers([voter]);
  await until(() => surveys > 1, "the voter to have an answer");

  const held = holdWrites();
  onTestFinished(held.release);
  const vote = { type: "vote", term: 5, isPre: false, isTransfer: false, lastIndex: 9, lastTerm: 4 } as const;
  candidate.send(voter.id, encodeMessage(vote));
  await until(() => held.count > 0, "the write");
  // This answer needs no disk, and arrives after everything that was sent before it.
  await expect(candidate.request(voter.id, "unknown", bytes("{}"))).rejects.toThrow("unknown");
  expect(heard).toEqual([]);
  held.release();
  await until(() => heard.length > 0, "the vote");
  expect(heard).toEqual([{ type: "vote-reply", term: 5, isPre: false, isGranted: true }]);
});

it("a snapshot counts as received only once all of it is synced", async () => {
  const dir = await mkdtemp(join(tmpdir(), "raft-snapshot-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const store = await new SnapshotStore(dir, "blue").load();
  const { path } = await store.incoming("1-1-5-aa", 100);
  await using folder = await open(dir);
  let syncedBytes = 0;
  using sync = vi.spyOn(Object.getPrototypeOf(folder) as FileHandle, "sync");
  sync.mockImplementation(async function (this: FileHandle) {
    const { size } = fstatSync(this.fd);
    await turn();
    syncedBytes = size;
  });
  await store.receive(path, Readable.from([bytes("hello "), bytes("world")]));
  expect(syncedBytes).toBe(11);
});
