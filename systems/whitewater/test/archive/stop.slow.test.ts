import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { fetchBackup, openDestination, startAgent } from "@coracle/backup/archive";
import { eventually, tempDir, until } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { createBackupSystem } from "../../src/archive/system.ts";
import { requestJson } from "../../src/cli/client.ts";
import { processGroup } from "../process-group.ts";

const dir = tempDir(beforeAll, afterAll);
const newFolder = () => mkdtemp(join(dir, "folder-"));

it("archives every acknowledged write when the members and the agent stop under load", async () => {
  await using group = processGroup({ dir });
  await group.startAll();
  const target = { endpoints: group.endpoints, timeoutMs: 30_000 };
  const system = createBackupSystem({ WHITEWATER_ENDPOINTS: target.endpoints.join() });
  using destination = await openDestination(pathToFileURL(await newFolder()).href);
  await using agent = await startAgent(system, { destination, scratch: dir });
  await agent.flush();

  let acknowledged = 0;
  const put = () => requestJson(target, { method: "PUT", path: `/v1/kv/${acknowledged}`, body: "1" });
  await eventually(put);
  const writing = (async () => {
    while (await put().catch(() => false)) acknowledged++;
  })();
  await until(() => acknowledged > 10, "some writes");
  await Promise.all([writing, ...group.members.map((member) => member.kill("SIGTERM"))]);
  await agent.stop();

  const { text } = await fetchBackup(system, { destination, scratch: dir, folder: await newFolder() });
  expect(Number(/(\d+) key/.exec(text.replaceAll(",", ""))?.[1])).toBeGreaterThanOrEqual(acknowledged);
}, 120_000);
