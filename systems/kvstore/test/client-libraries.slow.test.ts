/** Client libraries of several languages write to one store, while it fails over, becomes shards and moves slots. */
import type { OpenReplicatedLog } from "@coracle/lease-log";
import { afterAll, beforeAll, describe, expect, it, type TestContext } from "vitest";
import type { Group, Member } from "./support/group.ts";
import { type Service, startService } from "./support/service.ts";
import { callOn, ShardedStore } from "./support/shards.ts";
import { installedLibraries, type Mode, Writer } from "./support/writer.ts";

const installed = installedLibraries();

describe.runIf(installed.length > 0)("client libraries lose no acknowledged write", () => {
  let store: ShardedStore;
  let group: Group;
  /** Where the Services lead. As in Kubernetes, they follow a failover a little late. */
  let labelled: Member;
  let service: Service;
  let sentinels: Service;
  let writers: Writer[] = [];
  let ownerOf = (_key: string): Promise<Member> => group.primary();

  beforeAll(async () => {
    store = await ShardedStore.create({ shards: 1, members: 2, argv: ["--sentinel-port", "0"] });
    group = store.groups[0] as Group;
    labelled = await group.settled();
    service = await startService(() => labelled.replica.server.port);
    sentinels = await startService(() => labelled.replica.sentinel?.port as number);
  });
  afterAll(async () => {
    for (const part of [service, sentinels, store]) await part?.[Symbol.asyncDispose]();
  });

  async function startWriters(...wanted: Mode[]): Promise<void> {
    writers = installed.flatMap((library) =>
      library.modes
        .filter((mode) => wanted.includes(mode))
        .map((mode) => new Writer(library, mode, (mode === "sentinel" ? sentinels : service).port)),
    );
    await Promise.all(writers.map((writer) => writer.isWriting()));
  }
  const stopWriters = () => Promise.all(writers.map((writer) => writer.stop()));

  const readList = async (key: string) =>
    ((await callOn(await ownerOf(key), "LRANGE", key, "0", "-1")) as Buffer[]).map(String);

  async function audit({ annotate }: Pick<TestContext, "annotate">, { maxDoubled = 0, allowsErrors = true } = {}) {
    for (const writer of writers) {
      await writer.isWriting();
      const { lost, doubled, errors } = await writer.audit(readList);
      await annotate(
        `${writer.name}: ${lost} lost, ${doubled} doubled, ${errors.length} errors ${errors.at(-1) ?? ""}`,
      );
      expect.soft(lost, `lost by ${writer.name}`).toBe(0);
      expect.soft(doubled, `doubled by ${writer.name}`).toBeLessThanOrEqual(maxDoubled);
      if (!allowsErrors) expect.soft(errors, writer.name).toEqual([]);
    }
  }

  function failoverTests(): void {
    it("in a switchover, and double none", async ({ annotate }) => {
      const before = await group.settled();
      await callOn(before, "FAILOVER");
      labelled = await group.settled();
      expect(labelled.id).not.toBe(before.id);
      await audit({ annotate });
    });

    it("if the primary ends without a handover, and double at most the one under way", async ({ annotate }) => {
      const { id, replica, stop } = await group.settled();
      await Promise.all([(replica.log as OpenReplicatedLog).abandon(), replica.server.stop(0)]);
      await stop();
      labelled = await group.primary();
      await store.start(0, id);
      await group.settled();
      await audit({ annotate }, { maxDoubled: 1 });
    });
  }

  describe("through the Service or Sentinel", () => {
    beforeAll(() => startWriters("plain", "sentinel"));
    afterAll(stopWriters);
    failoverTests();
  });

  describe("in cluster mode", () => {
    beforeAll(async () => {
      store.want(1);
      await store.balanced();
      ownerOf = (key) => store.ownerOf(key);
      await startWriters("cluster");
    });
    afterAll(stopWriters);

    it("while slots move to a new shard, double none, and see no error", async ({ annotate }) => {
      await store.addShard();
      store.want(2);
      await store.balanced();
      expect(await callOn(await store.primary(1), "KEYS", "*-cluster*")).toHaveLength(2 * writers.length);
      await audit({ annotate }, { allowsErrors: false });
    });
    failoverTests();
  });
});
