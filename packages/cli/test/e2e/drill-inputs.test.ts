/** A small store that comes as a chart, a kustomization or a running workload, and modules that misbehave. */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ownProgram, program } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Installation, install } from "./installation.ts";

const SERVER = `const data = new Map();
require("http").createServer(async (request, response) => {
  if (request.method === "PUT") data.set(request.url, await require("stream/consumers").text(request).catch(String));
  response.writeHead(data.has(request.url) ? 200 : 404).end(data.get(request.url));
}).listen(8000);`;

const store = (name: string): string => `apiVersion: apps/v1
kind: StatefulSet
metadata: { name: "${name}" }
spec:
  replicas: 2
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: notes } }
  template:
    metadata: { labels: { app: notes } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - { name: notes, image: "node:26", command: [node, -e, ${JSON.stringify(SERVER)}], ports: [{ containerPort: 8000 }] }
`;

/** `misdeed` runs while a fault is in force. */
const moduleWith = (misdeed: string): string => `import { EventEmitter } from "node:events";
import { readdirSync } from "node:fs";
const isFaulty = () => readdirSync(process.env.CORACLE_HOME + "/drills/undo").length > 0;
let faultyTicks = 0;
setInterval(() => { if (isFaulty() && ++faultyTicks === 4) { ${misdeed} } }, 100);
export const isLeader = async ({ name }) => name === "notes-0";
export const write = ({ url, signal }, key, body) => fetch(url + "/" + key, { method: "PUT", body, signal });
export const read = ({ url, signal }, key) => fetch(url + "/" + key, { signal }).then((r) => r.ok ? r.text() : null);`;

let coracle: Installation;
const sh = (line: string) => coracle.sh(line, { cwd: coracle.home, timeoutMs: 60_000 });
const ok = (line: string) => coracle.ok(line, { cwd: coracle.home, timeoutMs: 60_000 });

async function write(files: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(coracle.home, name)), { recursive: true });
    await writeFile(join(coracle.home, name), text);
  }
}

beforeAll(async () => {
  coracle = await install();
  await mkdir(join(coracle.home, "drills/undo"), { recursive: true });
  await write({
    "notes/notes.yaml": store("notes"),
    "notes/package.json": '{ "coracle": { "drill": "drill.mjs", "namespace": "shop" } }',
    "notes/drill.mjs": moduleWith(""),
    "overlay/kustomization.yaml": "namePrefix: test-\nconfigMapGenerator: [{ name: settings, literals: [a=b] }]",
    "chart/Chart.yaml": "{ apiVersion: v2, name: notes, version: 1.0.0 }",
    "chart/templates/store.yaml": store("{{ .Release.Name }}-{{ required `name a suffix` .Values.suffix }}"),
    "chart/templates/secret.yaml": `{ apiVersion: v1, kind: Secret, metadata: { name: login },
      stringData: { password: "{{ randAlpha 12 }}", user: "{{ .Values.user }}" } }`,
    "chart/templates/hook.yaml": `{ apiVersion: v1, kind: ConfigMap,
      metadata: { name: farewell, annotations: { helm.sh/hook: pre-delete } } }`,
    "values.yaml": "suffix: db",
  });
  // This ends although the module's timer never does.
  await ok("coracle up notes");
});
afterAll(() => coracle?.remove());

describe("a drill of a running workload", () => {
  const drill = async (module: string, fault = "pause", variables = "") => {
    await write({ "bad.mjs": module });
    return sh(`${variables} coracle drill sts/notes -n shop --client bad.mjs --fault ${fault} --clients 1`);
  };

  it.each([
    ['new EventEmitter().emit("error", new Error("socket timeout"))', 3, /bad.mjs failed[\s\S]*socket timeout/, ""],
    ["process.exit(0)", 3, /bad.mjs failed.*process.exit\(0\)/, ""],
    ["for (;;);", 3, /bad.mjs failed.*endless loop/, "CORACLE_MODULE_TIMEOUT=3"],
    ['process.kill(process.ppid, "SIGKILL")', expect.toBeOneOf([137, null]), /SIGSTOP/, ""],
  ])("undoes its fault after %s", async (misdeed, code, message, variables) => {
    expect(await drill(moduleWith(misdeed), "pause", variables)).toMatchObject({
      code,
      stdout: "",
      stderr: expect.stringMatching(message),
    });
    expect(await ok("coracle fault list")).not.toContain("drill-pause");
  });

  it("does not blame the service for a misspelled name in the module", async () => {
    expect(await drill(moduleWith("").replace("body) => fetch", "body) => fecth"))).toMatchObject({
      code: 3,
      stderr: expect.stringMatching(/bad.mjs failed.*write threw:\sReferenceError: fecth/),
    });
  });

  it("names the fault after which it gave up", async () => {
    const { stdout } = await drill(moduleWith(""), "pause --timeout 3");
    expect(stdout).toMatch(/did not recover: .* The last fault was pause of notes-0/);
  });

  it("spares another workload whose pods have the same labels", async () => {
    const labels = "{ app: notes, track: canary }";
    await write({ "canary.yaml": store("canary").replaceAll("{ app: notes }", labels) });
    await ok("coracle up canary.yaml -n shop");
    const { stderr } = await drill(moduleWith(""), "pause-followers --hold 1");
    expect(stderr).toContain("SIGSTOP in notes-1, for 1 s");
  });

  it("undoes what an earlier one has left, whose processes were both killed", async () => {
    await drill(moduleWith('for (const pid of [process.ppid, process.pid]) process.kill(pid, "SIGKILL")'));
    expect(await ok("coracle fault list")).toContain("drill-pause");
    expect(await drill('throw new Error("at import")')).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/Cleaned up[\s\S]*bad.mjs could not be loaded: Error: at import/),
    });
    expect(await ok("coracle fault list")).not.toContain("drill-pause");
  });
});

it("status shows a module's leader, and leaves out a folder whose module exits", async () => {
  expect(await ok("coracle status")).toMatch(/notes-0.*leader/);
  await write({ "notes/drill.mjs": "process.exit(1)" });
  expect(await sh("coracle status")).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/left out.*process.exit/),
  });
});

it.each([
  ["up overlay", "kubectl is not on the PATH"],
  ["up chart", "helm is not on the PATH"],
  ["status sts/other -n shop", "statefulset/notes. For another one"],
  ["down sts/notes -n shop", "needs manifests"],
])("refuses `coracle %s` with exit code 2", async (words, reason) => {
  const outcome = await sh(
    `PATH=/nowhere "${process.execPath}" "${ownProgram("packages/cli/bin/coracle.js")}" ${words}`,
  );
  expect(outcome).toMatchObject({ code: 2, stderr: expect.stringContaining(reason) });
});

it.runIf(program("kubectl"))("lets kubectl render a kustomization", async () => {
  await ok("coracle up overlay");
  expect(await ok("kubectl get configmaps -o name")).toContain("test-settings-");
});

it.runIf(program("helm") && program("kubectl"))("remembers a chart's values, and keeps its password", async () => {
  const chart = "chart -n helm --release blue";
  const login = async () => JSON.parse(await ok("kubectl get secret login -n helm -o json")).data;
  expect(await ok(`coracle up ${chart} --values values.yaml --set user=ann 2>&1`)).not.toContain("farewell");
  const { password } = await login();
  expect(await ok(`coracle up ${chart} --values values.yaml --set user=bob`)).toContain("blue-db-0");
  expect(await login()).toEqual({ password, user: btoa("bob") });
  expect(JSON.parse(await ok(`coracle down ${chart} --json`)).deleted).toEqual(["statefulset/blue-db"]);
});
