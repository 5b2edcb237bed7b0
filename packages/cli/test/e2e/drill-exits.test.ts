/** Drills a durable counter that aborts once, when it first starts with data. No client loses anything by that. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { DrillReport } from "@coracle/drill";
import { afterAll, beforeAll, it } from "vitest";
import { type Installation, install } from "./installation.ts";

const CLIENT = `
const call = async ({ url, signal }, method) => Number(await (await fetch(url, { method, signal })).text());
export const read = (member) => call(member, "GET");
export const add = (member) => call(member, "POST");
export const isLeader = async (member) => (await read(member)) >= 0;`;

const SERVER = `
const fs = require("fs");
const file = fs.openSync("/data/count", fs.constants.O_RDWR | fs.constants.O_CREAT);
let count = Number(fs.readFileSync("/data/count", "utf8"));
if (count > 0 && !fs.existsSync("/data/once")) {
  fs.writeFileSync("/data/once", "");
  console.error("panic: in recovery");
  process.exit(134);
}
require("http").createServer((request, response) => {
  if (request.method === "POST") fs.writeSync(file, String(++count).padStart(12), 0);
  response.end(String(count));
}).listen(8000);`;

function statefulSetOf(name: string) {
  const server = {
    name: "server",
    image: "node:26",
    command: ["node", "-e", SERVER],
    ports: [{ containerPort: 8000 }],
    readinessProbe: { tcpSocket: { port: 8000 }, periodSeconds: 1 },
    volumeMounts: [{ name: "data", mountPath: "/data" }],
  };
  const pod = { terminationGracePeriodSeconds: 1, containers: [server], volumes: [{ name: "data", emptyDir: {} }] };
  const labels = { app: name };
  const spec = { serviceName: name, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } };
  return { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name }, spec };
}

let coracle: Installation;
beforeAll(async () => {
  coracle = await install();
  await coracle.ok("coracle cluster start");
});
afterAll(() => coracle?.remove());

async function drill(name: string, settings: object, options = "") {
  const folder = join(coracle.home, name);
  await mkdir(folder);
  await writeFile(join(folder, "package.json"), JSON.stringify({ coracle: { drill: "drill.mjs", ...settings } }));
  await writeFile(join(folder, "drill.mjs"), CLIENT);
  await writeFile(join(folder, "all.yaml"), JSON.stringify(statefulSetOf(name)));
  await coracle.ok(`coracle up ${folder}`);
  const junit = join(coracle.home, `${name}.xml`);
  const { code, stdout } = await coracle.sh(
    `coracle drill ${folder} --fault kill --clients 2 --junit ${junit} --json ${options}`,
  );
  return { code, report: JSON.parse(stdout) as DrillReport, junit: await readFile(junit, "utf8") };
}

it.concurrent("a crash in the recovery fails the drill, and the kill itself does not count", async ({ expect }) => {
  const { code, report, junit } = await drill("fails", {});
  const exit = {
    pod: "fails-0",
    code: 134,
    signal: "SIGABRT",
    faultBefore: { fault: "kill" },
    log: ["panic: in recovery"],
  };
  expect(report).toMatchObject({ exits: [exit], anomalies: [{ kind: "unexpected-exit", count: 1 }], lost: [] });
  expect(junit).toContain("panic: in recovery");
  expect(code).toBe(1);
});

it.concurrent("an exit that the settings allow stays in the report", async ({ expect }) => {
  const { code, report } = await drill("allowed", { allowExits: [{ code: 134, log: "in recovery" }] });
  expect([code, report]).toMatchObject([0, { exits: [{ isAllowed: true }], anomalies: [] }]);
});

it.concurrent("a fault from which the service has not recovered in time is in the report", async ({ expect }) => {
  // The kubelet waits for ten seconds before it starts a container for the third time.
  const { code, report } = await drill("late", {}, "--timeout 5 --accept unexpected-exit");
  expect(report.faults).toMatchObject([{ fault: "kill", how: "SIGKILL in late-0", isUnsettled: true }]);
  expect([code, report.anomalies]).toMatchObject([1, [{ kind: "did-not-recover" }]]);
});
