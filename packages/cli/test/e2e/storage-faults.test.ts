/** Drills with corrupt data and power failures: of kvstore, and of a small store with and without fsync. */
import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { DrillReport } from "@coracle/drill";
import { afterAll, beforeAll, describe, it } from "vitest";
import { type Installation, install } from "./installation.ts";

let coracle: Installation;
beforeAll(async () => {
  coracle = await install();
  await coracle.ok("coracle cluster start");
});
afterAll(() => coracle?.remove());

async function drill(system: string, faults: string) {
  await coracle.ok(`coracle up ${system}`);
  const { code, stdout, stderr } = await coracle.sh(
    `coracle drill ${system} --fault ${faults} --hold 1 --clients 2 --seed 1 --timeout 90 --json`,
  );
  if (stdout === "") throw new TypeError(stderr);
  return { code, report: JSON.parse(stdout) as DrillReport };
}

/** A store of one pod, which opens its log with these flags. Resolves with its folder. */
async function writeStore(name: string, flags: string): Promise<string> {
  const program = `const fs = require("fs"), fd = fs.openSync(process.env.LOG, "${flags}");
    const text = fs.readFileSync(process.env.LOG, "utf8"), whole = text.slice(0, text.lastIndexOf(";") + 1);
    fs.ftruncateSync(fd, whole.length);
    const data = new Map(whole.split(";").map((line) => line.split(" ")));
    require("http").createServer(async (request, response) => {
      const key = request.url;
      if (request.method === "GET") return response.writeHead(data.has(key) ? 200 : 404).end(data.get(key));
      const value = await require("stream/consumers").text(request);
      fs.writeSync(fd, key + " " + value + ";");
      data.set(key, value);
      response.end();
    }).listen(8000);`;
  const container = {
    name,
    image: "node",
    command: ["node", "-e", program],
    env: [{ name: "LOG", value: "/data/log" }],
    readinessProbe: { tcpSocket: { port: 8000 }, periodSeconds: 1 },
    volumeMounts: [{ name: "data", mountPath: "/data" }],
  };
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  const spec = {
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: { containers: [container] } },
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
  };
  const files = {
    "store.yaml": { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name }, spec },
    "package.json": { coracle: { drill: "http", port: 8000, leader: { label: "app" } } },
  };
  const folder = join(coracle.home, name);
  await mkdir(folder);
  for (const [file, content] of Object.entries(files)) await writeFile(join(folder, file), JSON.stringify(content));
  return folder;
}

describe.runIf(existsSync("/proc/self")).concurrent("storage faults in a drill", () => {
  it("a store that never syncs fails power-loss", async ({ expect }) => {
    const { code, report } = await drill(await writeStore("careless", "a"), "power-loss");
    expect(report.broken[0]).toContain("Acknowledged writes are lost");
    expect(report.faults[0]?.how).toMatch(/careless-0:data\/log at byte \d+: \d+ unsynced changes dropped/);
    expect(code).toBe(1);
  });

  it("a store that syncs passes power-loss, and its only copy is not damaged", async ({ expect }) => {
    const { code, report } = await drill(await writeStore("careful", "as"), "power-loss,wipe,bit-flip,old-volume");
    expect(report).toMatchObject({ broken: [], faults: [{ fault: "power-loss" }] });
    expect(report.skipped.map(({ reason }) => reason)).toEqual(
      Array(3).fill(expect.stringContaining("last intact copy")),
    );
    expect(code).toBe(0);
  });

  it("kvstore loses nothing, and its members are equal in the end", async ({ expect }) => {
    const { code, report } = await drill("kvstore", "bit-flip,old-volume,power-loss");
    expect(report).toMatchObject({ broken: [], skipped: [], comparison: { verdict: "intact" } });
    expect(report.comparison.members).toHaveLength(3);
    expect(report.faults.find(({ fault }) => fault === "old-volume")?.how).toContain("set back");
    expect(code).toBe(0);
  });
});
