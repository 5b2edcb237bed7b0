import { randomBytes } from "node:crypto";
import { readdir } from "node:fs/promises";
import { buffer, text } from "node:stream/consumers";
import { hasS3Server, pathsOpenToOthers, type S3Server, startS3Server, tempDir } from "@coracle/testing";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { openDestination } from "../src/destination/open.ts";
import { retrying } from "../src/destination/retries.ts";
import type { Chunks, Destination } from "../src/destination/types.ts";

const LARGE = randomBytes(17 << 20);

async function* inChunks(bytes: Buffer, failure?: Error) {
  for (let at = 0; at < bytes.length; at += 700_001) yield bytes.subarray(at, at + 700_001);
  if (failure) throw failure;
}

async function keysOf(destination: Destination, folder = "", after?: string) {
  const keys: string[] = [];
  for await (const { key } of destination.list(folder, { after })) keys.push(key);
  return keys;
}

function behavesAsDestination(open: () => Promise<Destination>) {
  it.each([0, 5, 8 << 20, LARGE.length])("stores an object of %i bytes", async (size) => {
    using destination = await open();
    await destination.put("a/b", inChunks(LARGE.subarray(0, size)));
    expect((await buffer(destination.get("a/b"))).equals(LARGE.subarray(0, size))).toBe(true);
  });

  it.each([5, LARGE.length])("stores nothing if the content fails after %i bytes", async (size) => {
    using destination = await open();
    const failure = Object.assign(new Error("the member's disk"), { code: "ENOSPC" });
    await expect(destination.put("a/b", inChunks(LARGE.subarray(0, size), failure))).rejects.toBe(failure);
    expect(await keysOf(destination)).toEqual([]);
    await expect(text(destination.get("a/b"))).rejects.toMatchObject({ code: "missing" });
  });

  it("lists in order, from a key on, and deletes", async () => {
    using destination = await open();
    const keys = ["s/a/1", "s/a/2", "s/a/3", "s/b/c/1", "s/b/c/2", "s/b/d/1", "s/z"];
    for (const key of ["t/1", ...keys.toReversed()]) await destination.put(key, Buffer.from(key));
    expect(await keysOf(destination, "s/")).toEqual(keys);
    for (const after of ["a", "s/a/15", "s/b/c/0", ...keys])
      expect(await keysOf(destination, "s/", after), after).toEqual(keys.filter((key) => key > after));
    expect(await destination.folders("s/")).toEqual(["a", "b"]);
    expect(await destination.folders("none/")).toEqual([]);
    await destination.delete([...keys, "s/never"]);
    expect(await keysOf(destination)).toEqual(["t/1"]);
  });
}

describe("a folder", () => {
  const dir = tempDir(beforeEach, afterEach);
  behavesAsDestination(async () => openDestination(`file://${dir}`));

  it("is not created, and does not look empty, if it is absent", async () => {
    using destination = await openDestination(`file://${dir}/unmounted`);
    await expect(destination.put("a", Buffer.of(1))).rejects.toThrow("does not exist");
    await expect(keysOf(destination)).rejects.toMatchObject({ code: "unavailable" });
    expect(await readdir(dir)).toEqual([]);
  });

  it("keeps objects from other users", async () => {
    await (await openDestination(`file://${dir}`)).put("a/b", Buffer.of(1));
    expect(await pathsOpenToOthers(`${dir}/a`)).toEqual([]);
  });
});

describe.skipIf(!hasS3Server)("a bucket", () => {
  let s3: S3Server;
  let url: string;
  let prefixes = 0;
  const open = (options = {}) =>
    openDestination(url.replace("?", `/my test/${prefixes++}?`), { env: s3.env, ...options });
  beforeAll(async () => {
    s3 = await startS3Server();
    url = await s3.createBucket("backups");
  });
  afterEach(() => s3.setFault("none"));
  afterAll(() => s3.stop());

  behavesAsDestination(() => {
    s3.setFault("paged");
    return open();
  });

  it("resumes a download that breaks", async () => {
    using destination = await open();
    await destination.put("a", LARGE);
    s3.setFault("cut");
    expect((await buffer(destination.get("a"))).equals(LARGE)).toBe(true);
  });

  it.each([
    ["down", "unavailable", "can't be reached"],
    ["hang", "unavailable", "did not answer in time"],
    ["full", "full", "no free space"],
  ] as const)("names the cause of the fault %s", async (fault, code, cause) => {
    using destination = await open(fault === "hang" ? { timeoutMs: 100 } : {});
    s3.setFault(fault);
    await expect(destination.put("a", inChunks(LARGE))).rejects.toMatchObject({
      code,
      message: expect.stringContaining(cause),
    });
  });

  it("with retries, an upload and a download go on where they were when the bucket went down", async () => {
    using plain = await open();
    const lines: string[] = [];
    const destination = retrying(plain, (line) => {
      lines.push(line);
      s3.setFault("none");
    });
    async function* withOutage(content: Chunks) {
      let sizeBytes = 0;
      for await (const chunk of content) {
        yield chunk;
        if (sizeBytes < 1 << 20 && sizeBytes + chunk.length >= 1 << 20) s3.setFault("down");
        sizeBytes += chunk.length;
      }
    }
    await keysOf(destination);
    await destination.put("a", withOutage(inChunks(LARGE)));
    expect(lines.splice(0)).toContainEqual(expect.stringContaining("Trying again"));
    expect((await buffer(withOutage(destination.get("a")))).equals(LARGE)).toBe(true);
    expect(lines).not.toEqual([]);
  });

  it("retries end after their time, and don't begin for wrong credentials or a bucket that has never answered", async () => {
    using plain = await open();
    const lines: string[] = [];
    const destination = plain.withRetries({ forMs: 300, log: (line) => lines.push(line) });
    for (const fault of ["down", "denied"] as const) {
      s3.setFault(fault);
      await expect(keysOf(destination)).rejects.toThrow();
    }
    expect(lines).toEqual([]);
    s3.setFault("down");
    await expect(keysOf(destination)).rejects.toThrow("It was tried for 0.3 s");
  });

  it("completing an upload may take longer than any other request", async () => {
    using destination = await open({ timeoutMs: 1400 });
    s3.setFault("slow-completion");
    await destination.put("a", inChunks(LARGE.subarray(0, 9 << 20)));
    expect(await keysOf(destination)).toEqual(["a"]);
  });

  it("tells wrong credentials and an absent bucket from an empty one", async () => {
    using denied = await open({ env: { ...s3.env, AWS_SECRET_ACCESS_KEY: "wrong" } });
    await expect(keysOf(denied)).rejects.toThrow("refuses the credentials");
    using absent = await openDestination(url.replace("backups", "absent"), { env: s3.env });
    await expect(keysOf(absent)).rejects.toThrow("does not exist");
  });
});
