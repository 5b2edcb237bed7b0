/** What containers see of their volumes, and how changes reach them. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { core, hasEnded, isRunning, podSpec, script } from "./objects.ts";
import { call, hasContainers, must, namespace, useServer, waitFor } from "./server.ts";

useServer("auto");

/** A pod whose main container mounts the volume at /v and runs a script. */
const reading = (volume: ApiObject, text: string, spec: ApiObject = {}, mount: ApiObject = {}): ApiObject => {
  const { containers, ...rest } = script(text, spec);
  const volumeMounts = [{ name: "v", mountPath: "/v", ...mount }];
  return { ...rest, volumes: [{ name: "v", ...volume }], containers: [{ ...containers[0], volumeMounts }] };
};

async function outputOf(space: string, spec: ApiObject, name = "walked"): Promise<string> {
  const path = `${core(space, "pods")}/${name}`;
  await must("POST", core(space, "pods"), {
    metadata: { name, labels: { a: "one" }, annotations: { b: "two" } },
    spec,
  });
  await waitFor(path, hasEnded);
  return (await call("GET", `${path}/log?container=main`)).text;
}

/** Starts a pod that prints again and again, and returns a function that waits for what it prints. */
async function printing(space: string, volume: ApiObject, text: string, mount: ApiObject = {}) {
  const path = `${core(space, "pods")}/walked`;
  const spec = reading(volume, `while :; do ${text}; sleep 0.2; done`, { terminationGracePeriodSeconds: 0 }, mount);
  await must("POST", core(space, "pods"), {
    metadata: { name: "walked", labels: { a: "one" }, annotations: { b: "two" } },
    spec,
  });
  await waitFor(path, isRunning);
  return (line: string) =>
    eventually(
      () => call("GET", `${path}/log?tailLines=3`),
      (answer) => answer.text.split("\n").includes(line),
      70_000,
    );
}

type Volume = (fields?: ApiObject) => ApiObject;
const projected = (source: ApiObject, defaultMode?: number) => ({
  projected: { sources: [source], ...(defaultMode !== undefined && { defaultMode }) },
});

/** The title, the kind whose data the volume shows, and the volume with its `items`, `defaultMode` and `optional`. */
const sources: readonly (readonly [string, "configmaps" | "secrets", Volume])[] = [
  ["ConfigMap Volume", "configmaps", (fields) => ({ configMap: { name: "source", ...fields } })],
  ["Secrets Volume", "secrets", (fields) => ({ secret: { secretName: "source", ...fields } })],
  [
    "Projected Volume, ConfigMap",
    "configmaps",
    ({ defaultMode, ...fields } = {}) => projected({ configMap: { name: "source", ...fields } }, defaultMode),
  ],
  [
    "Projected Volume, Secrets",
    "secrets",
    ({ defaultMode, ...fields } = {}) => projected({ secret: { name: "source", ...fields } }, defaultMode),
  ],
];
const binary = Buffer.from([0, 255, 222, 202, 254]).toString("base64");

describe.skipIf(!hasContainers).each(sources)("%s", (_, plural, volume) => {
  const fill = async (data: ApiObject = { "data-1": "value-1", "data-2": "value-2" }, name = "source") => {
    const space = await namespace();
    const content = plural === "secrets" ? { stringData: data } : { data };
    await must("POST", core(space, plural), { metadata: { name }, ...content });
    return space;
  };
  const nobody = { securityContext: { runAsUser: 1000, fsGroup: 1001 } };
  const mapped = (mode?: number) => ({ items: [{ key: "data-2", path: "path/to/data-2", ...(mode && { mode }) }] });

  /** The title, the fields of the volume, the pod's, the file, and its content and mode. */
  it.each<[string, ApiObject, ApiObject, string, string]>([
    ["without mapping", {}, {}, "data-1", "value-1 644"],
    ["without mapping, non-root user", {}, { securityContext: { runAsUser: 1000 } }, "data-1", "value-1 644"],
    ["without mapping, volume mode set", { defaultMode: 0o400 }, {}, "data-1", "value-1 400"],
    ["volume mode set, non-root user with fsGroup", { defaultMode: 0o440 }, nobody, "data-1", "value-1 440"],
    ["with mapping", mapped(), {}, "path/to/data-2", "value-2 644"],
    ["with mapping, volume mode set", mapped(0o400), {}, "path/to/data-2", "value-2 400"],
    [
      "with mapping, non-root user",
      mapped(),
      { securityContext: { runAsUser: 1000 } },
      "path/to/data-2",
      "value-2 644",
    ],
  ])("%s", async (_title, fields, spec, file, expected) => {
    const text = `echo "$(cat /v/${file}) $(stat -Lc %a /v/${file})"`;
    expect(await outputOf(await fill(), reading(volume(fields), text, spec))).toBe(`${expected}\n`);
  });

  it("multiple volume maps", async () => {
    const spec = reading(volume(), "cat /v/data-1 /w/data-1");
    spec.volumes.push({ name: "w", ...volume() });
    spec.containers[0].volumeMounts.push({ name: "w", mountPath: "/w" });
    expect(await outputOf(await fill(), spec)).toBe("value-1value-1");
  });

  it("text data, binary data", async () => {
    const space = await fill();
    const data = plural === "secrets" ? { data: { bytes: binary } } : { binaryData: { bytes: binary } };
    await must("PATCH", `${core(space, plural)}/source`, data);
    expect(await outputOf(space, reading(volume(), "base64 /v/bytes; cat /v/data-1"))).toBe(`${binary}\nvalue-1`);
  });

  it("create, update and delete", async () => {
    const space = await fill({ "data-1": "value-1" }, "other");
    const shows = await printing(space, volume({ optional: true }), 'echo "[$(cat /v/data-1 2>/dev/null)]"');
    await shows("[]");
    const key = plural === "secrets" ? "stringData" : "data";
    await must("POST", core(space, plural), { metadata: { name: "source" }, [key]: { "data-1": "one" } });
    await shows("[one]");
    await must("PATCH", `${core(space, plural)}/source`, { [key]: { "data-1": "two" } });
    await shows("[two]");
    await must("DELETE", `${core(space, plural)}/source`);
    await shows("[]");
  });

  it("immutability", async () => {
    const path = `${core(await fill(), plural)}/source`;
    await must("PATCH", path, { immutable: true });
    const data = plural === "secrets" ? { stringData: { a: "b" } } : { data: { a: "b" } };
    expect((await call("PATCH", path, data)).status).toBe(422);
    expect((await call("PATCH", path, { immutable: false })).status).toBe(422);
    await must("PATCH", path, { metadata: { labels: { a: "b" } } });
    await must("DELETE", path);
  });

  it("SubPath: Reading content from a volume", async () => {
    const mount = { mountPath: "/v/file", subPath: "data-1" };
    expect(await outputOf(await fill(), reading(volume(), "cat /v/file", {}, mount))).toBe("value-1");
  });
});

const resources = { requests: { cpu: "250m", memory: "32Mi" }, limits: { cpu: "1250m", memory: "64Mi" } };
const item = (path: string, source: ApiObject) => ({ path, ...source });
const ofField = (fieldPath: string) => item("file", { fieldRef: { fieldPath } });
const ofResource = (resource: string) => item("file", { resourceFieldRef: { containerName: "main", resource } });
const downward: readonly (readonly [string, Volume])[] = [
  ["DownwardAPI volume", (fields) => ({ downwardAPI: fields })],
  [
    "Projected Volume, DownwardAPI",
    ({ defaultMode, ...fields } = {}) => projected({ downwardAPI: fields }, defaultMode),
  ],
];

describe.skipIf(!hasContainers).each(downward)("%s", (_, volume) => {
  it.each<[string, ApiObject, ApiObject, RegExp]>([
    ["pod name", ofField("metadata.name"), {}, /^walked 644$/],
    ["volume mode 0400", ofField("metadata.name"), { defaultMode: 0o400 }, /^walked 400$/],
    ["file mode 0400", { ...ofField("metadata.name"), mode: 0o400 }, {}, /^walked 400$/],
    ["CPU limits", ofResource("limits.cpu"), {}, /^2 644$/],
    ["memory limits", ofResource("limits.memory"), {}, /^67108864 644$/],
    ["CPU request", ofResource("requests.cpu"), {}, /^1 644$/],
    ["memory request", ofResource("requests.memory"), {}, /^33554432 644$/],
  ])("%s", async (_title, file, fields, expected) => {
    const spec = reading(volume({ items: [file], ...fields }), 'echo "$(cat /v/file) $(stat -Lc %a /v/file)"');
    spec.containers[0].resources = resources;
    expect((await outputOf(await namespace(), spec)).trim()).toMatch(expected);
  });

  it.each(["limits.cpu", "limits.memory"])("default %s is what the node offers", async (resource) => {
    const spec = reading(volume({ items: [ofResource(resource)] }), "cat /v/file");
    expect(Number(await outputOf(await namespace(), spec))).toBeGreaterThan(0);
  });

  it.each([
    ["update label", "labels", "a", "one"],
    ["update annotations", "annotations", "b", "two"],
  ])("%s", async (_title, part, key, before) => {
    const space = await namespace();
    const shows = await printing(space, volume({ items: [ofField(`metadata.${part}`)] }), "cat /v/file; echo");
    await shows(`${key}="${before}"`);
    await must("PATCH", `${core(space, "pods")}/walked`, { metadata: { [part]: { [key]: "changed" } } });
    await shows(`${key}="changed"`);
  });
});

describe.skipIf(!hasContainers)("Other volumes", () => {
  const modes = [undefined, "Memory"].flatMap((medium) =>
    [undefined, 1001].flatMap((runAsUser) => ["644", "666", "777"].map((mode) => [medium, runAsUser, mode] as const)),
  );
  it.each(modes)("EmptyDir, medium %s, user %s, mode %s", async (medium, runAsUser, mode) => {
    const text = `echo content > /v/file; chmod ${mode} /v/file; echo "$(cat /v/file) $(stat -c %a /v/file) $(stat -c %a /v)"`;
    const securityContext = runAsUser === undefined ? {} : { runAsUser };
    const spec = reading({ emptyDir: medium ? { medium } : {} }, text, { securityContext });
    expect(await outputOf(await namespace(), spec)).toBe(`content ${mode} 777\n`);
  });

  it("EmptyDir, Shared volumes between containers", async () => {
    const spec = reading({ emptyDir: {} }, "until [ -e /v/file ]; do sleep 0.1; done; cat /v/file");
    const [first] = spec.containers;
    spec.containers.push({ ...first, name: "other", command: ["sh", "-c", "echo shared > /v/new; mv /v/new /v/file"] });
    expect(await outputOf(await namespace(), spec)).toBe("shared\n");
  });

  it("Projected Volume, multiple projections", async () => {
    const space = await namespace();
    await must("POST", core(space, "configmaps"), { metadata: { name: "c" }, data: { c: "map" } });
    await must("POST", core(space, "secrets"), { metadata: { name: "s" }, stringData: { s: "secret" } });
    const all = [
      { configMap: { name: "c" } },
      { secret: { name: "s" } },
      { downwardAPI: { items: [ofField("metadata.name")] } },
    ];
    const text = await outputOf(space, reading({ projected: { sources: all } }, "cat /v/c /v/s /v/file"));
    expect(text).toBe("mapsecretwalked");
  });

  /** The title, what the expression becomes, and whether the pod runs. */
  it.each([
    ["subpath expansion", "inner", true],
    ["subpath with absolute path", "/tmp", false],
    ["subpath with backticks", "..", false],
  ])("VolumeSubpathEnvExpansion, %s", async (_title, value, runs) => {
    const space = await namespace();
    const spec = reading({ emptyDir: {} }, "sleep 1000", {}, { subPathExpr: "$(POD)" });
    const other = podSpec({ image: "busybox:1.36", command: ["sleep", "1000"], name: "other" }).containers[0];
    spec.containers[0].env = [{ name: "POD", value }];
    spec.containers.push({ ...other, volumeMounts: [{ name: "v", mountPath: "/whole" }] });
    await must("POST", core(space, "pods"), { metadata: { name: "walked" }, spec });
    const state = ({ status }: ApiObject) =>
      status?.containerStatuses?.find(({ name }: ApiObject) => name === "main")?.state ?? {};
    await waitFor(`${core(space, "pods")}/walked`, (pod) =>
      runs ? state(pod).running : state(pod).waiting?.reason === "CreateContainerConfigError",
    );
  });
});
