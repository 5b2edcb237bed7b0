/** Restores a copy into a running cluster. Either all of it is restored or nothing, whatever fails in between. */
import { createServer } from "node:http";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { requestJson, sendRequest } from "../src/cli/client.ts";
import { restore, save } from "../src/cli/snapshot.ts";
import { processGroup } from "./process-group.ts";

/** The longest value that fits into a request, beside the path and a short key. */
const longest = 1536 * 1024 - 16;
const dir = tempDir(beforeAll, afterAll);
const group = processGroup({ dir });
const target = () => ({ endpoints: group.endpoints, timeoutMs: 10_000 });
const put = (key, body) => sendRequest(target(), { method: "PUT", path: `/v1/kv/${key}`, body });
const sizes = async () => {
  const { kvs } = await requestJson(target(), { path: "/v1/kv/?prefix" });
  return Object.fromEntries(kvs.map(({ key, value }) => [key, value.length]));
};

beforeAll(() => group.startAll(), 60_000);
afterAll(() => group[Symbol.asyncDispose]());
beforeEach(async () => {
  await group.startAll();
  await sendRequest(target(), { method: "DELETE", path: "/v1/kv/?prefix&all" });
}, 60_000);

it("a restore brings back values of 1.2 MB and of the maximum length", async () => {
  const file = join(dir, "large");
  await put("a", "x".repeat(1_200_000));
  await put("b", "x".repeat(longest));
  await save(target(), file);
  await put("c", "later");
  expect(await restore(target(), file, true)).toMatchObject({ keys: 2 });
  expect(await sizes()).toEqual({ a: 1_200_000, b: longest });
}, 60_000);

it.each(["etcd", "whitewater"])(
  "a restore brings back keys with their revisions, from a file in %s's format",
  async (format) => {
    const file = join(dir, format);
    await put("a", "first");
    await put("a", "copied");
    const { modRevision, version } = await requestJson(target(), { path: "/v1/kv/a" });
    await save(target(), file, format);
    await put("a", "later");
    expect(await restore(target(), file, true)).toEqual({ keys: 1, revision: modRevision });
    expect(await requestJson(target(), { path: "/v1/kv/a" })).toMatchObject({ value: "copied", modRevision, version });
    await put("b", "new");
    // Revisions that were used after the copy are not used again.
    const { modRevision: next } = await requestJson(target(), { path: "/v1/kv/b" });
    expect(next).toBe(modRevision + 4);
  },
);

it("an empty backup can be restored", async () => {
  const file = join(dir, "empty");
  await save(target(), file);
  await put("a", "later");
  expect(await restore(target(), file, true)).toMatchObject({ keys: 0 });
  expect(await sizes()).toEqual({});
});

it("a restore changes nothing if a member refuses a part, and reports that", async () => {
  const file = join(dir, "refused");
  await put("a", "x".repeat(longest));
  await save(target(), file);
  await put("a", "kept");
  const small = processGroup({ dir: join(dir, "small"), size: 1, flags: ["--max-request-kib", "1024"] });
  try {
    await small.startAll(1);
    const there = { endpoints: small.endpoints, timeoutMs: 10_000 };
    await sendRequest(there, { method: "PUT", path: "/v1/kv/old", body: "kept" });
    await expect(restore(there, file, true)).rejects.toMatchObject({
      code: "too-large",
      message: expect.stringMatching(/MAX_REQUEST_KIB\)\. Nothing was changed\.$/),
    });
    expect(await requestJson(there, { path: "/v1/kv/old" })).toMatchObject({ value: "kept" });
  } finally {
    await small[Symbol.asyncDispose]();
  }
}, 60_000);

it("a restore continues when the leader is killed in the middle", async () => {
  const file = join(dir, "killed");
  for (let n = 0; n < 8; n++) await put(`key-${n}`, "x".repeat(900_000));
  await save(target(), file);
  await put("later", "gone");
  const { leader } = await group.until(({ leader }) => leader !== null);
  const isLeader = ({ name }) => name === leader.name;
  const endpoints = [...group.members.filter((one) => !isLeader(one)), group.members.find(isLeader)];
  let requests = 0;
  const watched = {
    timeoutMs: 10_000,
    get endpoints() {
      // The first leader begins the restore, and is killed halfway through the parts.
      if (++requests === 5) void group.members.find(isLeader).kill("SIGKILL");
      return endpoints.map(({ address }) => address);
    },
  };
  expect(await restore(watched, file, true)).toMatchObject({ keys: 8 });
  expect(requests).toBeGreaterThan(9);
  expect(Object.keys(await sizes())).toEqual(Array.from({ length: 8 }, (_, n) => `key-${n}`));
}, 60_000);

it("a restore changes nothing if its client dies in the middle, and can be run again", async () => {
  const file = join(dir, "dead");
  await put("a", "copied");
  await save(target(), file);
  await put("a", "now");
  const { id } = await requestJson(target(), { method: "POST", path: "/v1/restore" });
  await sendRequest(target(), { method: "PUT", path: `/v1/restore/${id}/0`, body: "" });
  expect(await requestJson(target(), { path: "/v1/kv/a" })).toMatchObject({ value: "now" });
  expect(await restore(target(), file, true)).toMatchObject({ keys: 1 });
  expect(await requestJson(target(), { path: "/v1/kv/a" })).toMatchObject({ value: "copied" });
  const finish = { method: "POST", path: `/v1/restore/${id}`, body: JSON.stringify({ parts: 1, sum: 0 }) };
  await expect(sendRequest(target(), finish)).rejects.toMatchObject({ code: "replacement-gone" });
});

it("a restore reports an unknown outcome if the response to its last step is lost for good", async () => {
  const file = join(dir, "unknown");
  await save(target(), file);
  const answers = { "POST /v1/restore?copy": { id: "0123456789abcdef", partBytes: 1000, isCopy: true } };
  const server = createServer((request, response) => {
    const answer = answers[`${request.method} ${request.url}`] ?? (request.method === "PUT" ? {} : undefined);
    if (answer) response.end(JSON.stringify(answer));
    else if (request.method === "GET") response.writeHead(405).end('{"error":{"code":"bad-request"}}');
    else request.socket.destroy();
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const mute = { endpoints: [`127.0.0.1:${server.address().port}`], timeoutMs: 30_000 };
  await expect(restore(mute, file, true, { timeoutMs: 1 })).rejects.toMatchObject({
    code: "unknown",
    message: expect.stringMatching(/Either all of it is there or nothing has changed\./),
  });
  server.close();
});

it("an interrupted restore sends only the missing parts, also after a restart of all members", async () => {
  const file = join(dir, "resumed");
  for (let n = 0; n < 6; n++) await put(`key-${n}`, "x".repeat(900_000));
  // This format has the revision in its first part, so both commands must raise it alike.
  await save(target(), file, "whitewater");
  await put("later", "gone");
  let requests = 0;
  const cutOff = {
    ...target(),
    get signal() {
      return ++requests > 6 ? AbortSignal.abort() : undefined;
    },
  };
  await expect(restore(cutOff, file, true, { bump: "auto" })).rejects.toThrow("the same command goes on");
  await group[Symbol.asyncDispose]();
  await group.startAll();
  const { staged } = await requestJson(target(), { path: "/v1/restore" });
  expect(staged.parts).toBeGreaterThan(0);
  const lines = [];
  expect(await restore(target(), file, true, { bump: "auto", log: (line) => lines.push(line) })).toMatchObject({
    keys: 6,
  });
  expect(lines).toContain(`going on after the ${staged.parts} parts that the members have`);
  // Only the restore that has taken effect answers a repetition of its last step.
  const again = { method: "POST", path: `/v1/restore/${staged.id}`, body: JSON.stringify({ parts: 0, sum: 0 }) };
  expect(await requestJson(target(), again)).toMatchObject({ keys: 6 });
  await put("later", "gone");
  await restore(target(), file, true, { bump: "auto" });
  expect(await sizes()).not.toHaveProperty("later");
}, 120_000);

it("a backup that does not fit is refused before anything is sent, also by a dry run", async () => {
  const file = join(dir, "too-large");
  await put("a", "x".repeat(longest));
  await save(target(), file);
  const flags = ["--quota-mib", "1"];
  await using small = processGroup({ dir: join(dir, "no-room"), size: 1, flags });
  await small.startAll(1);
  const there = { endpoints: small.endpoints, timeoutMs: 10_000 };
  for (const isDryRun of [true, false])
    await expect(restore(there, file, true, { isDryRun })).rejects.toThrow(
      /w-0 needs a quota of \d+ MiB.* Nothing was changed\.$/,
    );
  const { body } = await sendRequest(there, { path: "/metrics" });
  expect(String(body)).toMatch(/^whitewater_restore_shortfall_bytes 0/m);
}, 60_000);
