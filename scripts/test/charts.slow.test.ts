/** Helm charts are made from the manifests. With their default values they must result in the same objects. */
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { program, root } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { parseAllDocuments } from "yaml";
import { readManifests } from "../../packages/cli/src/manifests.ts";

// biome-ignore lint/suspicious/noExplicitAny: objects of many kinds, looked at here and there
type Manifest = any;

const run = promisify(execFile);
const helm = program("helm");
const systems = { blockchain: "", kvstore: "", mezo: "", mojave: "", whitewater: "dns-srv" };

let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "charts-"));
  await run(process.execPath, [join(root, "scripts/charts.mjs"), "--out", folder]);
}, 60_000);
afterAll(() => rm(folder, { recursive: true, force: true }));

async function rendered(system: string, namespace: string, ...options: string[]): Promise<Manifest[]> {
  const args = ["template", system, join(folder, system), "--namespace", namespace, ...options];
  const { stdout } = await run("helm", args, { maxBuffer: 2 ** 24 });
  return parseAllDocuments(stdout)
    .map((document) => document.toJS())
    .filter(Boolean);
}
const nameOf = ({ kind, metadata }: Manifest): string => `${kind} ${metadata.name}`;
const byName = (objects: readonly Manifest[]) => Object.fromEntries(objects.map((each) => [nameOf(each), each]));

describe.runIf(helm)("the Helm chart of", () => {
  it.each(Object.entries(systems))("%s renders the same objects as its manifests", async (system, variant) => {
    const manifests = (await readManifests(join(root, "systems", system, "k8s", variant))) as Manifest[];
    const wanted = manifests.filter(({ kind }) => kind !== "Namespace");
    for (const object of wanted) {
      // There are two differences: the chart keeps data and secrets when a release is deleted, and it states the default type of
      // Services.
      if (["PersistentVolumeClaim", "Secret"].includes(object.kind))
        object.metadata.annotations = { "helm.sh/resource-policy": "keep" };
      if (object.stringData === null) delete object.stringData;
      if (object.kind === "Service" && object.spec.clusterIP !== "None") object.spec.type ??= "ClusterIP";
    }
    expect(byName(await rendered(system, wanted[0].metadata.namespace))).toEqual(byName(wanted));
  });

  it.each(Object.keys(systems))("%s adds the backup agent if backup.url is set", async (system) => {
    const values =
      "backup.url=file:///nfs,backup.existingClaim=nas,backup.recipients={age1a,age1b},tolerations[0].key=db";
    const found = byName(await rendered(system, "shop", "--set", values));
    const agent = `${system}-backup-agent`;
    expect(found[`ConfigMap ${agent}`].data).toEqual({ BACKUP_URL: "file:///nfs", BACKUP_RECIPIENTS: "age1a,age1b" });
    expect(found[`ConfigMap ${agent}`].metadata.annotations).toEqual({ "coracle.dev/backup-claim": "nas" });
    const { volumes, containers, tolerations } = found[`Deployment ${agent}`].spec.template.spec;
    expect(volumes).toContainEqual({ name: "destination", persistentVolumeClaim: { claimName: "nas" } });
    expect(containers[0].volumeMounts).toContainEqual({ name: "destination", mountPath: "/nfs" });
    expect(tolerations.map(({ key }: Manifest) => key)).toEqual(
      expect.arrayContaining(["db", "node.kubernetes.io/unreachable"]),
    );
  });

  it("kvstore refuses a backup folder that would vanish with its pod", async () => {
    await expect(rendered("kvstore", "shop", "--set", "backup.url=file:///nfs")).rejects.toThrow("existingClaim");
  });

  it("kvstore derives its replicas from SHARDS", async () => {
    const replicasWith = async (values: string) =>
      byName(await rendered("kvstore", "kvstore", "--set", values))["StatefulSet kvstore"].spec.replicas;
    const shards = "config.kvstore-config.SHARDS=4";
    const values = [
      shards,
      `${shards},config.kvstore-config.MEMBERS_PER_SHARD=2`,
      `${shards},workloads.kvstore.replicas=0`,
    ];
    expect(await Promise.all(values.map(replicasWith))).toEqual([12, 8, 0]);
  });

  it("kvstore applies overridden values, in any namespace", async () => {
    const changes = [
      "image.registry=ghcr.io/me,image.tag=9,storageClassName=fast,nodeSelector.disk=ssd",
      "workloads.kvstore.replicas=5,workloads.kvstore.storage.data=1Gi,workloads.kvstore.resources.requests.cpu=1",
      "services.kvstore-master.type=ClusterIP,config.kvstore-config.MASTER_ORDINAL=2,secrets.kvstore-auth.password=1234",
    ];
    const objects = await rendered("kvstore", "elsewhere", ...changes.flatMap((line) => ["--set", line]));
    for (const { metadata } of objects) expect(metadata.namespace).toBe("elsewhere");
    const found = byName(objects);
    const { spec } = found["StatefulSet kvstore"];
    expect(spec.replicas).toBe(5);
    expect(spec.template.spec.nodeSelector).toEqual({ disk: "ssd" });
    expect(spec.template.spec.containers[0]).toMatchObject({
      image: "ghcr.io/me/kvstore:9",
      resources: { requests: { cpu: 1, memory: "256Mi" } },
    });
    expect(spec.volumeClaimTemplates[0].spec).toMatchObject({
      storageClassName: "fast",
      resources: { requests: { storage: "1Gi" } },
    });
    expect(found["Service kvstore-master"].spec.type).toBe("ClusterIP");
    expect(found["ConfigMap kvstore-config"].data.MASTER_ORDINAL).toBe("2");
    expect(found["Secret kvstore-auth"].stringData).toEqual({ password: "1234" });
    expect(found["RoleBinding kvstore"].subjects[0].namespace).toBe("elsewhere");
  });
});
