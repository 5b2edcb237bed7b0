import { eventually, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { requestJson } from "../../src/cli/client.ts";
import { processGroup } from "../process-group.ts";

const dir = tempDir(beforeAll, afterAll);

it("a lone founder with an emptied disk waits for the listed pods, instead of forming a second cluster", async () => {
  await using group = processGroup({ dir, size: 1 });
  await group.startAll(3);
  const { clusterId } = await group.until(({ members }) => members.every(({ role }) => role !== "learner"));
  await requestJson({ endpoints: group.endpoints, timeoutMs: 30_000 }, { method: "PUT", path: "/v1/kv/a", body: "" });
  await group[Symbol.asyncDispose]();
  await group.wipe("w-0");
  const { address } = await group.start("w-0");
  const ask = (path) => requestJson({ endpoints: [address], timeoutMs: 30_000 }, { path });
  await eventually(async () => expect((await ask("/v1/status")).waitsFor).toContain("its disk is empty"));
  await group.startAll(3);
  expect(await ask("/v1/cluster")).toMatchObject({ clusterId });
}, 120_000);
