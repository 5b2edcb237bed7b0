/**
 * Somebody who reaches the members' port without their secret can't speak Raft with them. He can neither depose the
 * leader, nor read the log, nor add to it.
 */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { createEndpoint, type WireEndpoint } from "@coracle/wire";
import { afterEach, beforeEach, expect, it } from "vitest";
import { dialRaft } from "../src/http/dial.ts";
import type { ProcessGroup } from "../src/testing/process-group.ts";
import { processGroup } from "./process-group.ts";

const WAIT = { timeout: 60_000, interval: 50 };

const dir = tempDir(beforeEach, afterEach);
const secretFile = join(dir, "secret");
let group: ProcessGroup;
let wire: WireEndpoint | undefined;
beforeEach(() => {
  group = processGroup({ dir: join(dir, "group"), env: { MEMBERS_SECRET_FILE: secretFile } });
});
afterEach(async () => {
  await wire?.stop();
  await group[Symbol.asyncDispose]();
});

/** Speaks Raft to the leader under another member's name. The returned list collects what comes of it. */
async function stranger(): Promise<string[]> {
  const { clusterId, leader, members } = await group.until((answer) => answer.leader !== null);
  const heard: string[] = [];
  wire = createEndpoint({
    protocol: "raft/1",
    cluster: clusterId,
    id: members.find(({ id }) => id !== leader?.id)?.id ?? "",
    listen: false,
    connect: ({ host, port }, signal) => dialRaft(`${host}:${port}`, undefined, signal),
    handlers: { up: () => heard.push("let in"), down: (_, reason) => heard.push(reason.message) },
    limits: { retryMinMs: 5, retryMaxMs: 20 },
  });
  const [host = "", port] = (leader?.address ?? "").split(":");
  wire.setPeers([{ id: leader?.id ?? "", host, port: Number(port) }]);
  await expect.poll(() => heard.length, WAIT).toBeGreaterThan(0);
  return heard;
}

/** Asks a member to let a pod join its cluster; resolves with the answer's status. */
async function wish(address: string, headers: Record<string, string> = {}): Promise<number> {
  const from = { id: "00000000000000ff", name: "w-1", address: "127.0.0.1:1" };
  const body = JSON.stringify({ from, ask: { kind: "join" } });
  const answer = await fetch(`http://${address}/peer/membership`, { method: "POST", body, headers });
  await answer.text();
  return answer.status;
}

it("members that have a secret from the start refuse an outsider, whose messages reach nobody", async () => {
  await writeFile(secretFile, "what only members know");
  await group.startAll();
  for (const said of await stranger()) expect(said).toMatch(/refused this one: .*have not proven/);
  const [address = ""] = group.endpoints;
  expect([await wish(address), await wish(address, { "x-whitewater-seal": "AAAA" })]).toEqual([403, 403]);
  expect(["w-0", "w-1", "w-2"].filter((name) => existsSync(join(group.dirOf(name), "members-proof")))).toHaveLength(3);
}, 120_000);

it("members that get a secret later keep working, and refuse outsiders once all have authenticated", async () => {
  await group.startAll();
  expect(await stranger()).toEqual(["let in"]);
  await wire?.stop();
  await writeFile(secretFile, "what only members know");
  for (const name of ["w-2", "w-1", "w-0"]) {
    await group.members.find((member) => member.name === name)?.kill("SIGTERM");
    await group.start(name);
    await group.until(({ leader, self }) => leader !== null && self.appliedIndex > 0);
  }
  for (const name of ["w-0", "w-1", "w-2"])
    await expect.poll(() => existsSync(join(group.dirOf(name), "members-proof")), WAIT).toBe(true);
  for (const said of await stranger()) expect(said).toMatch(/refused this one: .*have not proven/);
}, 180_000);

it("a member with a new disk joins members that have no secret only while peer authentication is optional", async () => {
  const env: Record<string, string> = {};
  group = processGroup({ dir: join(dir, "group"), env });
  await group.startAll();
  await group.members.find(({ name }) => name === "w-2")?.kill("SIGTERM");
  await group.wipe("w-2");
  await writeFile(secretFile, "what only members know");
  env.MEMBERS_SECRET_FILE = secretFile;
  const refusing = await group.start("w-2");
  await expect.poll(() => refusing.output(), WAIT).toContain("set MEMBERS_PROOF=optional");
  await refusing.kill("SIGTERM");
  env.MEMBERS_PROOF = "optional";
  const { address } = await group.start("w-2");
  const status = () => fetch(`http://${address}/healthz/ready`).then((answer) => answer.status);
  await expect.poll(() => status().catch(() => 0), WAIT).toBe(200);
}, 180_000);
