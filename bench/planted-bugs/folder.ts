/** Writes the service as a folder for `coracle up` and `coracle drill`. */
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { VARIANTS, type VariantName } from "./variants.ts";

export function compileService(outDir: string): void {
  const sources = ["service/main.ts", "counter-client.ts"].map((file) => join(root, "bench/planted-bugs", file));
  const flags = "--ignoreConfig --noCheck --target es2026 --module nodenext --rewriteRelativeImportExtensions".split(
    " ",
  );
  execFileSync(process.execPath, [
    join(root, "node_modules/typescript/bin/tsc"),
    ...flags,
    "--outDir",
    outDir,
    ...sources,
  ]);
}

/** `compiled` is the output of `compileService`. */
export function writeFolder(compiled: string, folder: string, name: VariantName): void {
  const { isCounter, isSingle } = VARIANTS[name];
  mkdirSync(folder, { recursive: true });
  for (const file of ["client.js", "counter-client.js"]) copyFileSync(join(compiled, file), join(folder, file));
  const coracle = { drill: isCounter ? "counter-client.js" : "client.js", consistentReads: "all", allowWipe: true };
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module", coracle }, undefined, 2));
  const dir = join(compiled, "service");
  const files = Object.fromEntries(readdirSync(dir).map((file) => [file, readFileSync(join(dir, file), "utf8")]));
  const objects = [
    object("v1", "ConfigMap", "store", { data: { ...files, "package.json": '{ "type": "module" }' } }),
    object("v1", "Service", "store", { spec: { selector: labels, ports: [{ port: 8000 }] } }),
    object("v1", "Service", "peers", { spec: { selector: labels, clusterIP: "None", publishNotReadyAddresses: true } }),
    object("apps/v1", "StatefulSet", "store", { spec: statefulSet(name, isSingle ? 1 : 3) }),
  ];
  writeFileSync(
    join(folder, "store.yaml"),
    objects.map((each) => `---\n${JSON.stringify(each, undefined, 2)}\n`).join(""),
  );
}

const labels = { app: "store" };
const object = (apiVersion: string, kind: string, name: string, rest: object) => ({
  apiVersion,
  kind,
  metadata: { name },
  ...rest,
});

function statefulSet(bug: string, replicas: number): object {
  const container = {
    name: "store",
    image: "node:26",
    // The processes live for seconds, in which the optimizer costs more than it saves.
    command: ["node", "--no-opt", "/app/main.js"],
    env: [
      { name: "BUG", value: bug },
      { name: "DATA_DIR", value: "/data" },
      { name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      { name: "SELF", value: "$(POD).peers" },
      { name: "MEMBERS", value: Array.from({ length: replicas }, (_, n) => `store-${n}.peers`).join(",") },
    ],
    ports: [{ containerPort: 8000 }],
    readinessProbe: { tcpSocket: { port: 8000 }, periodSeconds: 1 },
    volumeMounts: ["app", "data"].map((name) => ({ name, mountPath: `/${name}` })),
  };
  const volumes = [{ name: "app", configMap: { name: "store" } }];
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  return {
    serviceName: "peers",
    replicas,
    podManagementPolicy: "Parallel",
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [container], volumes } },
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
  };
}
