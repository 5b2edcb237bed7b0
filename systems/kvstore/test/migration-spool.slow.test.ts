/** A damaged spool yields no wrong byte. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { programIn } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { describeEvent } from "../src/migration/follow/events.ts";
import { planResume } from "../src/migration/follow/resume.ts";
import { Spool, type SpoolFiles } from "../src/migration/follow/spool.ts";
import { readDump, saveDump } from "../src/migration/follow/spool-dump.ts";
import { SpoolFolder } from "../src/migration/follow/spool-folder.ts";
import type { Position } from "../src/migration/progress.ts";
import { parseRedisUrl } from "../src/redis/connection.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { sharedSolo, tempDir } from "./support/fixtures.ts";
import { Following } from "./support/following.ts";
import { startRedisAt } from "./support/redis-server.ts";

const REDIS_8 = programIn("REDIS_8", "redis-server 8.8");
const STREAM = "slots-0-16383";

type Damage = (bytes: Buffer, at: number) => Uint8Array;
const flip: Damage = (bytes, at) => bytes.map((byte, i) => (i === at ? byte ^ 1 : byte));
const cut: Damage = (bytes, at) => bytes.subarray(0, at);
const zero: Damage = (bytes, at) => Buffer.from(bytes).fill(0, at);

function damageAt(file: string, text: string, damage: Damage): void {
  const bytes = readFileSync(file);
  expect(bytes.includes(text)).toBe(true);
  writeFileSync(file, damage(bytes, bytes.indexOf(text) + text.length - 1));
}

function firstSegmentIn(dir: string): string {
  const log = join(dir, `spool-${STREAM}`, "log");
  return join(log, readdirSync(log).sort()[0] as string);
}

it("a dump ends before its first damaged byte, wherever that is", async () => {
  const file = join(tempDir(), "dump");
  await saveDump(file, Readable.from(["one", "", "two"].map((text) => Buffer.from(text))));
  const intact = readFileSync(file);
  const read = async (bytes: Uint8Array): Promise<string> => {
    writeFileSync(file, bytes);
    let text = "";
    try {
      for await (const chunk of readDump(file)) text += chunk;
      return text;
    } catch (error) {
      return `${text} ${error}`;
    }
  };
  expect(await read(intact)).toBe("onetwo");
  const variants = [flip, cut, zero].flatMap((damage) => [...intact.keys()].map((at) => damage(intact, at)));
  for (const bytes of variants.filter((variant) => !intact.equals(variant)))
    expect(await read(bytes)).toMatch(/^(one|onetwo)? KvStoreError: the dump in .* is damaged$/);
});

it("a log that is damaged in use stops by name, and one without its head or tail is not resumed", async () => {
  const [dir, { signal }] = [tempDir(), new AbortController()];
  await using folder = await SpoolFolder.lock(dir, 4000);
  const open = async () => (await folder.open([STREAM], () => {}))[0] as SpoolFiles;
  const files = await open();
  await files.saveDump(Readable.from([]));
  const spool = await Spool.create(files, { id: "s", copy: "c", dumpBytes: 0, runId: "", replid: "", offset: 0 });
  for (const letter of "ab") await spool.append(spool.label, Buffer.alloc(1000, letter), signal);
  const content = await Spool.inspect(files);
  expect(planResume("c", [undefined], content).kind).toBe("keep-spool");
  expect(planResume("c", [{ phase: "following", spool: "s", offset: 2001 } as Position], content).kind).toBe(
    "new-spool",
  );
  damageAt(firstSegmentIn(dir), "aaaa", flip);
  await expect(spool.read(0, signal)).rejects.toThrow("the spool in --dir is damaged");
  rmSync(firstSegmentIn(dir));
  const headless = await Spool.inspect(await open());
  expect([headless?.start, planResume("c", [undefined], headless).kind]).toEqual([1000, "copy-anew"]);
});

describe.skipIf(!REDIS_8)("a follower", () => {
  const solo = sharedSolo();

  it("fetches a damaged dump or log again, also from a source without checksums", async () => {
    const flags = wordsOf("--repl-diskless-sync-delay 0 --shutdown-timeout 0 --rdbchecksum no");
    await using redis = await startRedisAt(REDIS_8 as string, ...flags);
    // The stream makes it stop with the dump in its spool.
    await send(redis.port, wordsOf("xadd once idmp producer 1 * f v"), wordsOf("set a precious"));
    await using following = await Following.begin(parseRedisUrl(`redis://127.0.0.1:${redis.port}`), solo.target);
    expect(await following.ended).toContain("add --skip-unsupported");
    damageAt(join(following.dir, `spool-${STREAM}`, "dump"), "precious", flip);
    following.start({ skipsUnsupported: true });
    await following.caughtUp();
    for (const [text, damage] of [
      ["counter", flip],
      ["counter", cut],
      ["counter", zero],
      ['"offset', flip],
    ] as const) {
      await send(redis.port, ["incr", "counter"]);
      await following.caughtUp();
      await following.stop();
      damageAt(firstSegmentIn(following.dir), text, damage);
      await send(redis.port, ["incr", "counter"]);
      following.start();
    }
    await following.caughtUp();
    expect(String(await following.shards[0]?.read([["MGET", "a", "counter"]]))).toBe("precious,8");
    expect(following.events.filter(({ kind }) => kind === "rereading")).toHaveLength(1);
    expect(following.copies.slice(1)).toEqual([expect.stringMatching(/anew, because the dump in .* is damaged/)]);
    expect(following.events.map(describeEvent).filter((line) => /^The spool .* is damaged/.test(line))).toHaveLength(4);
  });
});
