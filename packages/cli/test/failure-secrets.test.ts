/** No secret is in a failure's folder, and the folder is whole again where its drill ran. */
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { testSeed } from "@coracle/testing";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { systemOfFailure } from "../src/failure/client.ts";
import { readEntries, readFolder } from "../src/failure/folder.ts";
import { Publication } from "../src/failure/publication.ts";
import { supplyService } from "../src/failure/supply.ts";
import { coracleHome } from "../src/home.ts";
import { tempDir } from "./temp-dir.ts";

const base64 = (text) => Buffer.from(text).toString("base64");
const object = (kind, name, rest) => ({ apiVersion: "v1", kind, metadata: { name }, ...rest });
const pods = (container, spec = {}, metadata = {}) =>
  object("StatefulSet", "db", {
    spec: { template: { metadata, spec: { containers: [{ name: "db", image: "acme/db:1", ...container }], ...spec } } },
  });
const inPods = (...parts) => ({ objects: [pods(...parts)] });
const beside = (...objects) => ({ objects: [pods({}), ...objects] });
const mapped = (program) => ({ config: { images: { "acme/db": { command: ["db"], ...program } } } });

const PLACES = {
  variable: (value) => inPods({ env: [{ name: "COLOUR", value }] }),
  argument: (value) => inPods({ args: ["--colour", value] }),
  script: (value) => inPods({ command: ["sh", "-c", `exec db --colour '${value}'`] }),
  header: (value) => inPods({ readinessProbe: { httpGet: { port: 80, httpHeaders: [{ name: "X-Colour", value }] } } }),
  probePath: (value) => inPods({ readinessProbe: { httpGet: { port: 80, path: `/health?colour=${value}` } } }),
  hook: (value) => inPods({ lifecycle: { preStop: { exec: { command: ["db", value] } } } }),
  initContainer: (value) => inPods({}, { initContainers: [{ name: "init", args: [value] }] }),
  volume: (name) => inPods({}, { volumes: [{ name: "data", csi: { volumeAttributes: { name } } }] }),
  newField: (value) => inPods({}, { colour: value }),
  annotation: (key) => inPods({}, {}, { annotations: { key } }),
  label: (name) => inPods({}, {}, { labels: { name } }),
  configMap: (name) => beside(object("ConfigMap", "settings", { data: { name } })),
  file: (value) => beside(object("ConfigMap", "settings", { data: { "db.conf": `port 80\ncolour ${value}\n` } })),
  secret: (user) => beside(object("Secret", "keys", { stringData: { user } })),
  filledSecret: (value) => ({ secrets: [object("Secret", "keys", { data: { key: base64(value) } })] }),
  customResource: (name) => beside(object("Database", "db", { spec: { name } })),
  leaderCommand: (value) => ({ settings: { leader: { command: ["db", "-a", value] } } }),
  pathSetting: (value) => ({ settings: { path: `/{key}?colour=${value}` } }),
  chartValue: (value) => ({ words: ["drill", "--set", value, `--set=${value}`] }),
  imageVariable: (COLOUR) => mapped({ env: { COLOUR } }),
  imageArgument: (value) => mapped({ command: ["db", value] }),
};

const FORMS = {
  plain: (text) => text,
  json: (text) => JSON.stringify({ text }),
  url: (text) => `http://db/?q=${encodeURIComponent(text)}`,
  base64,
  basicAuth: (text) => base64(`user:${text}`),
  hex: (text) => Buffer.from(text).toString("hex"),
};

/** Writes the folder of a drill whose service has said `said` wherever it could. `answer` was read from it. */
async function publish(seen, { said = "", answer = "1", ...content } = {}) {
  const [dir, home] = [tempDir(), coracleHome({ CORACLE_HOME: tempDir() })];
  const call = { client: "0", member: "db-0", key: "k", input: { op: "get" }, calledAt: 1, endedAt: 2 };
  const entries = [
    { ...call, outcome: "unknown", error: said },
    { ...call, outcome: "done", output: answer, replies: [`(error) ${said}`] },
  ];
  const operations = [{ ...call, returnedAt: 2, output: answer }];
  const report = {
    ...{ system: "db", cluster: "embedded cluster", startedAt: "2027-01-01T00:00:00.000Z", durationMs: 9, seed: 1 },
    ...{ clients: 1, mix: {}, faults: [], skipped: [], downtime: [], lost: [], unread: [], badHistory: [], slices: [] },
    operations: { reads: 1, writes: 0, refused: 0, unknown: 1 },
    anomalies: [{ kind: "corrupt-value", count: 1, sentence: `It read ${answer}.`, operations, log: said.split("\n") }],
    failures: [{ fromMs: 1, toMs: 2, count: 1, errors: [{ reason: said.slice(0, 200), count: 1 }] }],
    broken: [`Waited in vain for db-0 to serve (${said}).`],
  };
  const lines = said.split("\n").map((line) => `2027-01-01T00:00:01Z ${line}`);
  const all = {
    objects: [pods({})],
    secrets: [],
    harmless: [],
    config: {},
    words: [],
    entries,
    errors: [said],
    ...seen,
  };
  await new Publication(all).write(dir, home, {
    report,
    runs: [{ pod: "db-0", container: "db", image: "acme/db:1", lines }],
    events: [{ atMs: 1, text: `waiting for db-0 (${said})` }],
    found: content.module ? {} : { drill: "http" },
    keepsSecrets: true,
    record: { format: 1, target: "db", options: {}, versions: {}, notes: [], operations: 2, rounds: [] },
    moreWords: [],
    ...content,
  });
  const read = (name) => readFile(join(dir, name), "utf8");
  const names = await readdir(dir, { recursive: true });
  const text = (await Promise.all(names.map((name) => read(name).catch(() => "")))).join("\n");
  const supply = async (at = home, options = {}) => {
    const failure = await readFolder(dir);
    return supplyService(at, failure, await systemOfFailure(at, failure, options.client), options);
  };
  return { dir, home, all, read, text, supply };
}

const elsewhere = () => coracleHome({ CORACLE_HOME: tempDir() });
const pick = (table) => fc.constantFrom(...Object.keys(table));

/** Its marks have only letters and digits, so that they show in the folder however that escapes the rest. */
const secrets = fc
  .array(
    fc.tuple(
      fc.oneof(fc.string({ unit: "grapheme", maxLength: 4 }), fc.constantFrom(..."/@,=$'\"\\ \n{#")),
      fc.stringMatching(/^Q[a-z]{2}\d[A-Za-z0-9]{1,24}$/),
    ),
    { minLength: 1, maxLength: 3 },
  )
  .map((parts) => ({ value: parts.flat().join(""), marks: parts.map(([, mark]) => mark) }));

function expectAbsent(text, { value, marks }, form) {
  const encoded = ["base64", "basicAuth", "hex"].includes(form) ? [FORMS[form](value).slice(-20)] : [];
  expect([...marks, ...encoded].filter((each) => text.includes(each))).toEqual([]);
}

const parameters = { seed: testSeed, numRuns: Number(process.env.SECRET_RUNS ?? 60) };

describe("a random secret", () => {
  it("is in no file wherever the pod got it, even if the logs are kept, and is put back for a run", async () => {
    const property = fc.property(
      secrets,
      pick(PLACES),
      pick(FORMS),
      fc.boolean(),
      async (secret, place, form, keepsLogs) => {
        const seen = { ...PLACES[place](secret.value), harmless: keepsLogs ? ["logs"] : [] };
        // Of a longer value, only the words are known, so the service repeats its secret as it is.
        const isPart = ["script", "probePath", "file", "pathSetting"].includes(place);
        const said = FORMS[isPart && keepsLogs ? "plain" : form](secret.value);
        const { text, all, supply } = await publish(seen, { said: `using ${said} now`, answer: secret.value });
        expectAbsent(text, secret, form);
        const { objects, config, system } = await supply();
        expect(objects).toEqual(all.objects);
        expect(config).toMatchObject(all.config);
        expect(system.service).toMatchObject(all.settings ?? {});
      },
    );
    await fc.assert(property, parameters);
  });

  it("that no manifest has is in no log and no error", async () => {
    const property = fc.property(secrets, pick(FORMS), async (secret, form) => {
      const { text } = await publish({}, { said: `using ${FORMS[form](secret.value)} now` });
      expectAbsent(text, secret, form);
    });
    await fc.assert(property, parameters);
  });
});

it.each(["sunshine", "481516", "!#%&*", "correct horse battery"])(
  "the password %s of a file is in no log",
  async (word) => {
    const { text } = await publish(PLACES.file(word), { said: `using ${word} now` });
    expect(text).not.toContain(word);
  },
);

it("common words of errors stay, and the whole log is kept outside the folder", async () => {
  const said = "READONLY You can't write against a read only replica. db-0 at 127.0.0.1:6379 has xyzzy";
  const { dir, home, read } = await publish({}, { said });
  expect(await read("logs/db-0.db.1.log")).toContain(`1.000 ${said.replace("xyzzy", "…")}`);
  const { record } = await readFolder(dir);
  expect(await readFile(join(home.dir, "left-out", record.privateId, "logs/db-0.db.1.log"), "utf8")).toContain(said);
});

it("a value that is also a word of the drill changes neither its operations nor its findings", async () => {
  const env = ["get", "corrupt-value", "8000", "read"].map((value, n) => ({ name: `V${n}`, value }));
  const { dir, all } = await publish(inPods({ env }), { answer: "8000" });
  const failure = await readFolder(dir);
  expect(await readEntries(failure)).toEqual(all.entries);
  expect(failure.report.anomalies).toMatchObject([{ kind: "corrupt-value", sentence: "It read 8000." }]);
});

describe("code", () => {
  const script = "let fencingToken = Date.now();\n";
  const notes = (text) => object("ConfigMap", "notes", { data: { "server.js": text } });

  it("is left out as a whole, and another machine is told what to supply", async () => {
    const { read, supply, all } = await publish(beside(notes(script)));
    expect(await read("manifests/objects.yaml")).toContain("server.js: <left-out-1>");
    expect(await read("README.md")).toContain(
      "| `configmap/notes data.server.js` | `<left-out-1>` | `configmap/notes/server.js` |",
    );
    await expect(supply(elsewhere())).rejects.toThrow(/<left-out-1> +configmap\/notes data.server.js\n.*--values/);
    const values = join(tempDir(), "values.json");
    await writeFile(values, JSON.stringify({ "<left-out-1>": script }));
    expect((await supply(elsewhere(), { values })).objects).toEqual(all.objects);
  });

  it.each(["all", "configmap/notes", "configmap/notes/server.js"])("runs anywhere if %s is harmless", async (name) => {
    const { supply, all } = await publish({ ...beside(notes(script)), harmless: [name] });
    expect((await supply(elsewhere())).objects).toEqual(all.objects);
  });

  const withSecret = beside(
    object("Secret", "keys", { stringData: { key: "in-a-Secret1" } }),
    notes("auth in-a-Secret1"),
  );

  it("with the value of a Secret is left out in spite of a declaration, unless that names the Secret", async () => {
    const { text } = await publish({ ...withSecret, harmless: ["all"] });
    expect(text).not.toContain("in-a-Secret1");
    expect(text).toContain("`<left-out-2>` | `secret/keys/key` |");
    const { supply } = await publish({ ...withSecret, harmless: ["all", "secret/keys/key"] });
    expect((await supply(elsewhere())).objects).toEqual(withSecret.objects);
  });

  it("gets a random value that agrees with the Secret's, if that was on another cluster", async () => {
    const [, { stringData }, { data }] = (await (await publish(withSecret, { keepsSecrets: false })).supply()).objects;
    expect([stringData.key, data["server.js"]]).toEqual([
      expect.stringMatching(/^[0-9a-f]{32}$/),
      `auth ${stringData.key}`,
    ]);
  });

  it("of a built-in system stays, but not what the user has added", async () => {
    const env = [{ name: "MODE", value: "published" }];
    const running = inPods({ env: [...env, { name: "COLOUR", value: "added1" }] });
    const { text } = await publish({ ...running, published: [pods({ env })] });
    expect([text.includes("value: published"), text.includes("added1")]).toEqual([true, false]);
  });
});

describe("with --manifests on another machine", () => {
  const manifests = async () => {
    const dir = tempDir();
    await writeFile(join(dir, "db.yaml"), JSON.stringify(pods({})));
    return dir;
  };

  it("a mapping that is left out is asked for in config.yaml, and found there", async () => {
    const { supply, all } = await publish(PLACES.imageVariable("s3cr3t-Pw"));
    const [home, options] = [elsewhere(), { manifests: await manifests() }];
    await expect(supply(home, options)).rejects.toThrow(
      `Nothing was run. Map the image acme/db in ${home.configFile}, or give the values with --values FILE.`,
    );
    await writeFile(home.configFile, JSON.stringify(all.config));
    expect((await supply(home, options)).config).toEqual(all.config);
  });

  it("a setting that is left out is asked for in their package.json", async () => {
    const { supply } = await publish(PLACES.leaderCommand("s3cr3t-Pw"));
    await expect(supply(elsewhere(), { manifests: await manifests() })).rejects.toThrow(
      "Nothing was run. Put the settings into a package.json in the folder of the manifests, or give the values with --values FILE.",
    );
  });
});

it("what Kubernetes and its tools add is not asked for on another machine", async () => {
  const annotations = { "kubectl.kubernetes.io/restartedAt": "2027-01-01T00:00:00Z" };
  const claims = object("StatefulSet", "log", { spec: { volumeClaimTemplates: [{ status: { phase: "Pending" } }] } });
  const { supply, all } = await publish({ objects: [pods({}, {}, { annotations }), claims] });
  expect((await supply(elsewhere())).objects).toEqual(all.objects);
});

it("the drill's own reasons stay", async () => {
  const said = "db-0 may return stale values; no answer within 2000 ms";
  expect(await (await publish({}, { said })).read("history.txt")).toContain(`outcome unknown: ${said}`);
});

it("a password in a module is in no error, even if errors are kept", async () => {
  const { text } = await publish({ code: 'login("s3cr3t-Pw")', harmless: ["logs"] }, { said: "xyzzy s3cr3t-Pw" });
  expect([text.includes("xyzzy"), text.includes("s3cr3t")]).toEqual([true, false]);
});

it("the first page says so if an answer had to be changed", async () => {
  const { read } = await publish(PLACES.variable("s3cr3t-Pw"), { answer: "s3cr3t-Pw" });
  expect(await read("README.md")).toContain("a new check may differ");
});

it("a Secret that is no text is put back as it was", async () => {
  const { supply, all, text } = await publish(beside(object("Secret", "keys", { data: { key: "/v/+gIGCg4SF" } })), {
    said: "/v/+gIGCg4SF",
  });
  expect(text).not.toContain("gIGCg4SF");
  expect((await supply()).objects).toEqual(all.objects);
});

it("another machine gets the images' mappings, unless it has its own", async () => {
  const { supply } = await publish(mapped({ pathDirs: ["/opt/db"] }));
  const home = elsewhere();
  expect((await supply(home)).config.images).toEqual({ "acme/db": { command: ["db"], pathDirs: ["/opt/db"] } });
  await writeFile(home.configFile, "images: { acme/db: { command: [own] } }");
  expect((await supply(home)).config.images).toEqual({ "acme/db": { command: ["own"] } });
});

describe("a module", () => {
  async function written() {
    const dir = tempDir();
    await mkdir(join(dir, "lib"));
    await writeFile(join(dir, "drill.mjs"), 'export * from "./lib/client.mjs"; // in-the-module');
    await writeFile(join(dir, "lib/client.mjs"), "// in-its-import");
    await writeFile(
      join(dir, "package.json"),
      JSON.stringify({ dependencies: { a: "^1.2.0", b: "https://in-a-url@host/b.tgz" } }),
    );
    return join(dir, "drill.mjs");
  }

  it("is left out, and found again only where it ran", async () => {
    const module = await written();
    const { text, supply } = await publish({}, { module });
    expect(text).not.toContain("in-the-module");
    expect((await supply()).system.drill).toBe(module);
    await expect(supply(elsewhere())).rejects.toThrow("--client FILE");
  });

  it("that is harmless is copied with its imports, but not loaded unasked", async () => {
    const { read, supply } = await publish({ harmless: ["module"] }, { module: await written() });
    expect(await read("module/lib/client.mjs")).toBe("// in-its-import");
    expect(JSON.parse(await read("module/package.json")).dependencies).toEqual({ a: "^1.2.0", b: "*" });
    expect(await read("README.md")).toContain("coracle failure run . --client module/drill.mjs");
    await expect(supply(elsewhere())).rejects.toThrow(/Read its copy.*module\/drill.mjs/);
  });
});

it("a folder of release 0.4.0 gets new passwords, which agree where the old ones did", async () => {
  const { dir, supply } = await publish({});
  const record = {
    format: 1,
    command: "coracle drill db",
    target: "db",
    options: {},
    versions: {},
    notes: [],
    operations: 2,
    rounds: [],
  };
  await writeFile(join(dir, "failure.json"), JSON.stringify(record));
  const items = [
    object("Secret", "keys", { stringData: { key: "<redacted-1>" } }),
    pods({ args: ["--auth=<redacted-1>", "-v"] }),
  ];
  await writeFile(join(dir, "manifests/objects.yaml"), JSON.stringify({ kind: "List", items }));
  const [{ stringData }, { spec }] = (await supply()).objects;
  expect(stringData.key).toMatch(/^[0-9a-f]{32}$/);
  expect(spec.template.spec.containers[0].args).toEqual([`--auth=${stringData.key}`, "-v"]);
});
