/** bit-flip, lost-tail and old-volume. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import type { Cluster, FaultSpec } from "../../src/index.ts";
import { tempDir } from "../temp-dir.ts";
import {
  type Agent,
  agentOf,
  agentPod,
  openCluster,
  restarted,
  restartsOf,
  startAgent,
  until,
  whileArmed,
} from "./agent.ts";

let cluster: Cluster;
let first: Agent;
let second: Agent;

const LARGE = "x".repeat(5000);
const FILES = {
  "log/1.wal": "0123456789".repeat(4).padEnd(100_000, "\0"),
  "log/folder.lock": LARGE,
  "quarantine/1/1.wal": LARGE,
  "wallets/main.json": LARGE,
  "priv_validator_state.json": LARGE,
  "own/seed": LARGE,
};

const inVolume = (code: string) => `const fs = require("fs"); process.chdir(process.env.DATA); ${code}`;
const write = (files: object) =>
  first.run(
    inVolume(`for (const [name, text] of Object.entries(${JSON.stringify(files)})) {
    fs.mkdirSync(require("path").dirname(name), { recursive: true });
    fs.writeFileSync(name, text);
  }`),
  );
const read = () =>
  first.run(
    inVolume(`return Object.fromEntries(fs.readdirSync(".", { recursive: true })
    .filter((name) => fs.statSync(name).isFile()).map((name) => [name, fs.readFileSync(name, "latin1")]))`),
  );

beforeAll(async () => {
  cluster = await openCluster();
  const metadata = { labels: { app: "db" }, annotations: { "faults.coracle.dev/keep": "nothing, /data/own" } };
  await cluster.registry.create("statefulsets.apps", {
    metadata: { name: "db", namespace: "default" },
    spec: {
      replicas: 2,
      podManagementPolicy: "Parallel",
      selector: { matchLabels: metadata.labels },
      template: { metadata, spec: agentPod("db").spec },
    },
  });
  [first, second] = await Promise.all([agentOf(cluster, "db-0"), agentOf(cluster, "db-1")]);
});
beforeEach(async () => void (await write(FILES)));
afterEach(() => cluster.faults.clear());
afterAll(() => cluster?.stop());

async function damage(spec: FaultSpec) {
  const restarts = restartsOf(first);
  const { status } = await cluster.faults.add(spec);
  await restarted(cluster, first, restarts + 1);
  expect(status.damage).toMatchObject([{ pod: "db-0", file: "data/log/1.wal" }]);
  return status.damage[0];
}

test("bit-flip changes the bit of data that it reports, and the same one again with the same seed", async () => {
  const { offset, change } = await damage({ kind: "bit-flip", pods: ["db-0"], seed: 7 });
  expect(offset).toBeLessThan(40);
  const bytes = Buffer.from(FILES["log/1.wal"]);
  bytes[offset] ^= 1 << Number(change.split(" ")[1]);
  expect(await read()).toEqual({ ...FILES, "log/1.wal": bytes.toString("latin1") });
  await damage({ kind: "bit-flip", pods: ["db-0"], seed: 7 });
  expect(await read()).toEqual(FILES);
});

test.each([
  ["zeroes the end of the data in a preallocated file", 100_000],
  ["cuts another file short", 0],
])("lost-tail %s", async (_, paddedBytes) => {
  await write({ "log/1.wal": "y".repeat(40).padEnd(paddedBytes, "\0") });
  const { offset } = await damage({ kind: "lost-tail", pods: ["db-0"] });
  expect(offset).toBeLessThan(40);
  expect(await read()).toEqual({ ...FILES, "log/1.wal": "y".repeat(offset).padEnd(paddedBytes, "\0") });
});

test("old-volume sets back all but keys and sign state, and then its pod counts as no copy", async () => {
  const restarts = restartsOf(first);
  const kept = { "priv_validator_state.json": "newer", "own/seed": "newer" };
  const { id, status } = await whileArmed(cluster, { kind: "old-volume", pods: ["db-0"], restartCopies: true }, () =>
    write({ ...kept, "log/1.wal": "newer", "more/2.wal": "newer" }),
  );
  await Promise.all([restarted(cluster, first, restarts + 1), restarted(cluster, second, 1)]);
  expect(await read()).toEqual({ ...FILES, ...kept });
  expect(status.damage.map(({ file, change }) => `${file} ${change}`)).toEqual([
    "data/log/1.wal set back",
    "data/more/2.wal removed",
  ]);
  const onSecond = () => cluster.faults.add({ kind: "bit-flip", pods: ["db-1"], force: true });
  await expect(onSecond()).rejects.toThrow(`last intact copy of its data. db-0 was damaged by ${id}`);
  await cluster.faults.clear(id);
  await expect(onSecond()).rejects.toThrow("has no file with data");
});

test("a fault that is cleared while it is armed changes nothing", async () => {
  const added = cluster.faults.add({ kind: "old-volume", pods: ["db-0"], afterMs: 600_000 });
  await until(cluster, "faults.faults.coracle.dev", () => cluster.faults.list()[0]?.status.phase === "Armed");
  await write({ "log/1.wal": "newer" });
  await cluster.faults.clear();
  expect((await added).status).toEqual({ phase: "Over" });
  expect(await read()).toEqual({ ...FILES, "log/1.wal": "newer" });
});

test("refuses several pods, a lone pod, a wallet, and a folder of the machine", async () => {
  const volumes = [
    { name: "data", hostPath: { path: tempDir() } },
    { name: "other", emptyDir: {} },
  ];
  await startAgent(cluster, "lone", { volumes });
  const flip = (settings: object) => expect(cluster.faults.add({ kind: "bit-flip", ...settings })).rejects;
  await flip({ selector: "app=db" }).toThrow("exactly one pod, but 2");
  await flip({ pods: ["lone"], force: true }).toThrow("last intact copy");
  await flip({ pods: ["db-0"], files: ["wallets"] }).toThrow("has no file with data");
  await flip({ pods: ["lone"], copies: ["db-0"], volume: "data" }).toThrow("no volume data that a fault may change");
});
