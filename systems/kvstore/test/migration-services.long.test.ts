/** The guide's steps, under writers, against a stand-in for each managed service. */
import { expect, it } from "vitest";
import { statusLines } from "../src/cli/migrate/reports.ts";
import { check } from "../src/migration/check/check.ts";
import { compare } from "../src/migration/compare/compare.ts";
import { cutover, estimateCutover } from "../src/migration/cutover/cutover.ts";
import { readMigrationStatus } from "../src/migration/status.ts";
import { received, send } from "./support/conversation.ts";
import { many, READ_COMMANDS, SETUP_COMMANDS } from "./support/every-type.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { PATIENT, scan } from "./support/migration-source.ts";
import { SERVICES } from "./support/services.ts";
import { programOf, startStandIn } from "./support/stand-in.ts";

const solo = sharedSolo();

/** What Redis 6 and a cluster can answer as kvstore does. */
const READS = [
  ...READ_COMMANDS.filter(([name]) => !/^(dbsize|function|fcall|mget|smismember|zrange|xinfo)$/.test(String(name))),
  ...["text", "long", "later", "counter", "{k}0", "{k}499"].map((key) => ["get", key]),
  ["zrange", "large-scores", "0", "-1"],
  ["lrange", "queue", "0", "-1"],
];
const readAt = async (port: number) => received(READS, await send(port, ...READS));
const ttlAt = async (port: number) => Number((await send(port, ["pttl", "later"]))[0]?.slice(1));

for (const service of SERVICES)
  it.skipIf(!programOf(service))(
    `${service.name} is ${service.comparisons ? "left with all keys" : "refused"}`,
    async () => {
      const { server, source } = await startStandIn(service);
      const sides = { source, target: solo.target, ...PATIENT };
      await send(server.port, ...SETUP_COMMANDS.filter(([name]) => name !== "function"));
      await send(server.port, ["mset", ...many(500, (i) => [`{k}${i}`, `${i}`])]);
      const { keys, findings } = await check(sides);
      const errors = findings.filter(({ level }) => level === "error").map(({ message }) => message);
      if (service.comparisons === 0) return void expect(errors).toEqual([expect.stringContaining("export a snapshot")]);
      expect([errors, keys]).toEqual([[], service.heartbeat ? 516 : 515]);

      const stop = server.repeat((n) => [
        "incr counter",
        `rpush queue ${n}`,
        `set job:${n} 1`,
        `del job:${n - 1}`,
        `set lock:${n} 1 px 300`,
      ]);
      await using following = await scan(source, solo.target);
      const lines = statusLines(await readMigrationStatus(solo.target, source)).join("\n");
      expect(lines).not.toContain("problem");
      if (service.comparisons === 2) expect(lines).toMatch(/lag +unknown/);
      expect((await compare({ ...sides, maxPauseMs: 0 })).differences.join()).not.toMatch(/large|stream|later|\{k/);
      const advice: string[] = [];
      await estimateCutover({ ...sides, onAdvice: (text) => advice.push(text) });
      expect(advice).toEqual([expect.stringContaining("needs --writers-stopped")]);
      const stopped = { ...sides, areWritersStopped: true };
      await expect(cutover(stopped)).rejects.toThrow(/the key "(counter|queue|job|lock).*did not take place/s);

      await stop();
      const { comparison, warnings } = await cutover(stopped);
      expect([comparison?.keys, await following.ended]).toEqual([518, "finished"]);
      expect(warnings.join().includes("does not show all writes")).toBe(service.comparisons === 2);
      expect(await readAt(solo.server.port)).toEqual(await readAt(server.port));
      const [before, ours, after] = [await ttlAt(server.port), await ttlAt(solo.server.port), await ttlAt(server.port)];
      expect(ours).toSatisfy((ttl: number) => after - 1000 <= ttl && ttl <= before + 1000);
      const keysAt = async (port: number) => (await send(port, ["keys", "*"])).join().match(/(job:|Elasti)\w+/g);
      expect(await keysAt(solo.server.port)).toEqual(
        (await keysAt(server.port))?.filter((key) => key !== service.heartbeat),
      );
    },
  );
