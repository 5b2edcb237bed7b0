import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { generateKeyFile, parseRecipients } from "@coracle/backup/archive";
import { resources } from "@coracle/kube";
import { describe, expect, it } from "vitest";
import { agentObjects } from "../../src/backups/agent-objects.ts";
import { inheritanceOf } from "../../src/backups/inheritance.ts";
import { type AgentSettings, keysIn, settingsIn } from "../../src/backups/settings.ts";
import { checkSetup } from "../../src/backups/setup.ts";
import { checkStandby } from "../../src/backups/standby-setup.ts";
import { backupHealthOf } from "../../src/dashboard/health.ts";
import { findSystem } from "../../src/deployment/systems.ts";
import { withTargetFlags } from "../../src/hints.ts";
import { readManifests } from "../../src/objects/manifests.ts";
import { judgeOldStore, oldStoreWarnings } from "../../src/standby/old-store.ts";
import { summaryText } from "../../src/status/summary.ts";
import { tempDir } from "../temp-dir.ts";

const system = await findSystem("kvstore");
const embedded = { clusterDir: "/home/cluster", hasSecret: false, env: {} };
/** With workload identity, so this machine does not ask the bucket. */
const elsewhere = { hasSecret: false, env: {} };
const publicKey = async () => (await parseRecipients(await generateKeyFile(), "test"))[0];
const recipientsOf = ({ settings }) => keysIn(settings.variables.BACKUP_RECIPIENTS);
const objectsOf = async (settings, standbyKey) => {
  const inputs = { system, namespace: "kvstore", settings, secret: { data: {} }, members: [], standbyKey };
  return agentObjects(await readManifests(system.backupAgent), inputs);
};

describe("--backup-recipient", () => {
  it("adds a key that stays, also with another --backup-key, until it is turned off", async () => {
    const [added, backupKey] = [await publicKey(), join(tempDir(), "key")];
    const first = await checkSetup(system, { backupTo: "file:///a", backupKey }, embedded);
    const [own] = recipientsOf(first);
    const second = await checkSetup(system, { backupRecipient: added }, { ...embedded, installed: first.settings });
    expect(recipientsOf(second)).toEqual([own, added]);

    const installed = settingsIn((await objectsOf(second.settings)).find(({ kind }) => kind === "ConfigMap"));
    const facts = { ...embedded, installed };
    const other = join(tempDir(), "public");
    writeFileSync(other, await publicKey());
    expect(recipientsOf(await checkSetup(system, {}, facts))).toEqual([own, added]);
    expect(recipientsOf(await checkSetup(system, { backupKey: other }, facts))).toEqual([
      expect.not.stringMatching(own),
      added,
    ]);
    expect(recipientsOf(await checkSetup(system, { backupRecipient: "off" }, facts))).toEqual([own]);
  });

  it("adds a key that outlives a rotation, also if the former key file had it too", async () => {
    const [own, added, next] = [await publicKey(), await publicKey(), await publicKey()];
    const fileOf = (...keys) => {
      const file = join(tempDir(), "public");
      writeFileSync(file, keys.join("\n"));
      return file;
    };
    const after = async (keys, flags) => {
      const first = { backupTo: "file:///a", backupKey: fileOf(...keys), backupRecipient: added };
      const { settings: installed } = await checkSetup(system, first, embedded);
      return recipientsOf(await checkSetup(system, flags, { ...embedded, installed }));
    };
    expect(await after([own, added], { backupKey: fileOf(next) })).toEqual([next, added]);
    expect(await after([added], { backupRecipient: "off" })).toEqual([added]);
  });

  it("refuses a post-quantum key beside another kind", async () => {
    const [backupRecipient] = await parseRecipients(await generateKeyFile(["age1pq1"]), "test");
    const flags = { backupTo: "file:///a", backupKey: join(tempDir(), "key"), backupRecipient };
    await expect(checkSetup(system, flags, embedded)).rejects.toThrow("can't be mixed");
  });

  it("refuses a private key, and backups that are not encrypted", async () => {
    const flags = { backupTo: "file:///a", backupRecipient: await publicKey() };
    await expect(checkSetup(system, flags, embedded)).rejects.toThrow("Add --backup-key");
    const secret = { ...flags, backupKey: join(tempDir(), "key"), backupRecipient: "AGE-SECRET-KEY-1X" };
    await expect(checkSetup(system, secret, embedded)).rejects.toThrow("takes a public key");
  });
});

describe("--standby-of", () => {
  it("backs up to the same URL, encrypted for the standby's key, and a later up keeps that", async () => {
    const standbyKey = join(tempDir(), "key");
    const first = await checkStandby(system, { standbyOf: "s3://source", standbyKey, standbyStore: "s1" }, elsewhere);
    expect(existsSync(standbyKey)).toBe(true);
    expect(first.settings.variables).toEqual({
      BACKUP_URL: "s3://source",
      BACKUP_RECIPIENTS: (await parseRecipients(first.standby.key, "test"))[0],
      STANDBY_URL: "s3://source",
      STANDBY_STORE: "s1",
    });
    expect(first.standby.notes.join()).toContain("not checked");
    const later = await checkStandby(system, {}, { ...elsewhere, installed: first.settings });
    expect(later.settings).toEqual(first.settings);
  });

  it("keeps a destination of its own when it is repeated", async () => {
    const flags = { standbyOf: "s3://source" };
    const { settings: installed } = await checkStandby(system, { ...flags, backupTo: "s3://own" }, elsewhere);
    const { settings } = await checkStandby(system, flags, { ...elsewhere, installed });
    expect(settings.variables).toEqual({ BACKUP_URL: "s3://own", STANDBY_URL: "s3://source" });
  });

  it("refuses a folder without backups, and another folder as its destination", async () => {
    const standbyOf = tempDir();
    await expect(checkStandby(system, { standbyOf }, embedded)).rejects.toThrow(/no backups/i);
    await expect(checkStandby(system, { standbyOf, backupTo: tempDir() }, embedded)).rejects.toThrow("same folder");
  });

  it("gives the private key and the Lease to the agent, and not to the trial restore", async () => {
    const variables = { BACKUP_URL: "s3://b", STANDBY_URL: "s3://b", BACKUP_TRIAL_SCHEDULE: "0 3 * * *" };
    const objects = await objectsOf({ variables }, { text: "private", isNew: true });
    const kindsWith = (text: string) =>
      objects.filter((each) => JSON.stringify(each).includes(text)).map(({ kind }) => kind);
    expect(kindsWith("kvstore-standby-key")).toEqual(["Secret", "Deployment"]);
    expect(kindsWith(btoa("private"))).toEqual(["Secret"]);
    expect(kindsWith("kvstore-leader")).toEqual(["Role"]);
    expect(kindsWith('"automountServiceAccountToken":true')).toEqual(["Deployment"]);
  });
});

describe("a promotion", () => {
  const source = { recipients: ["age1present", "age1standby"], signer: "east", retentionMs: 30 * 86_400_000 };
  const installedBy = async (...commands) => {
    let installed: AgentSettings | undefined = { variables: {}, sourceSigner: "east" };
    for (const flags of commands) {
      const { settings } = await checkStandby(system, flags, { ...elsewhere, installed });
      installed = settingsIn((await objectsOf(settings)).find(({ kind }) => kind === "ConfigMap"));
    }
    return installed;
  };
  const setUp = () => ({ standbyOf: "s3://source", standbyKey: join(tempDir(), "key") });

  it("takes the source's present keys and retention", async () => {
    expect(inheritanceOf(await installedBy(setUp(), {}), source)).toMatchObject({
      variables: { BACKUP_RECIPIENTS: "age1present\nage1standby", BACKUP_RETENTION: "30d" },
      differences: [],
    });
  });

  it.each([undefined, "stranger"])("takes no keys that the source has not signed: %s", async (signer) => {
    const { variables, differences } = inheritanceOf(await installedBy(setUp()), { ...source, signer });
    expect(variables).toEqual({ BACKUP_RETENTION: "30d" });
    expect(differences).toEqual([expect.stringMatching(/not for age1present.*Nothing proves/)]);
  });

  it("names what the operator has chosen otherwise, also later, and leaves it", async () => {
    const installed = await installedBy(setUp(), { backupRetention: "2d" }, { standbyOf: "s3://source" });
    const { variables, differences } = inheritanceOf(installed, source);
    expect(Object.keys(variables)).toEqual(["BACKUP_RECIPIENTS"]);
    expect(differences).toEqual([expect.stringContaining("for 2d, and the source for 30d")]);
  });

  it("changes nothing of a Helm release, and never turns encryption off", async () => {
    const { variables, differences } = inheritanceOf(
      { variables: { BACKUP_RECIPIENTS: "age1old,age1standby" } },
      source,
    );
    expect([variables, differences[0]]).toEqual([{}, expect.stringContaining("not for age1present, and for age1old")]);
    expect(inheritanceOf(await installedBy(setUp()), { recipients: [] }).variables).toEqual({});
  });
});

it("advises commands for this site, but not those for the source", () => {
  const atWest = (text: string) => withTargetFlags(text, "kvstore", { context: "west" });
  expect(atWest("run here: coracle promote kvstore --force")).toContain("kvstore --context west --force");
  expect(atWest("coracle up kvstore --standby-of s3://a")).toContain("kvstore --context west --standby-of");
  for (const text of [
    "coracle up kvstore --backup-recipient age1",
    "coracle promote kvstore in its own cluster",
    "coracle promote kvstore --context west --dry-run",
  ])
    expect(atWest(text)).toBe(text);
});

describe("the way back", () => {
  const judge = (succession) => judgeOldStore({ store: "old", url: "s3://b", succession }, "kvstore");
  const successor = { store: "new", isClosed: true, lacks: [] };

  it.each([
    [undefined, "no promotion has closed it"],
    [{ promotion: { kind: "failover" } }, "no promotion has closed it"],
    [{ successor: { ...successor, isClosed: false } }, "not all its writes are archived"],
    [{ successor: { ...successor, lacks: null } }, "not promoted yet"],
  ])("spares a store with %j", (succession, reason) =>
    expect(judge(succession)).toEqual(expect.stringContaining(reason)),
  );

  it("takes a rehearsal, and a closed store, whose lacking writes it names", () => {
    expect(judge({ promotion: { kind: "rehearsal" } }).text).toContain("is a rehearsal");
    expect(judge({ successor }).text).toContain("has them all");
    const lacks = [{ shard: 1, firstIndex: 7, lastIndex: 9, fromMs: 0, toMs: 1000 }];
    expect(judge({ successor: { ...successor, lacks } }).text).toMatch(/entries 7 to 9 of shard 1.*--store old/s);
  });
});

describe("status", () => {
  const store = {
    system: "kvstore",
    namespaces: ["kvstore"],
    ready: 1,
    pods: [{ name: "kvstore-0", ready: true, role: "master" }].map((pod) => ({
      ...pod,
      phase: "",
      address: "",
      node: "",
    })),
    addresses: [{ service: "kvstore-master", host: "10.0.0.1", port: 5555 }],
    data: [{ member: "kvstore-0", repairs: 0, intactAgoMs: 1 }],
    tryNext: [],
    missing: [],
  };
  const member = { id: "kvstore-0", index: 9, scrubbedAtMs: null, loadedShare: null };
  const standby = { state: "following", url: "s3://b", store: "s1", lagMs: 1200, members: [member], problems: [] };

  it("shows a standby's lag, but no address, and no scrub of its empty store", () => {
    const text = summaryText({ ...store, standby });
    expect(text).toContain("Standby: following, 1.2 s behind");
    expect(text).toContain("1 of 1 members have a copy, not all scrubbed yet");
    expect(text).not.toMatch(/Connect|no damage found/);
    expect(summaryText(store)).toMatch(/no damage found.*Connect/s);
  });

  it("offers no address of a closed store", () => {
    const succession = {
      successor: { store: "s2", place: "cluster west", isClosed: true },
      notes: ["It lacks nothing."],
    };
    const text = summaryText({ ...store, succession });
    expect(text).toContain("Closed: replaced by store s2\n  It lacks nothing.");
    expect(text).not.toContain("Connect");
  });

  it.each([
    ["following", "waiting"],
    ["stalled", "ill"],
    ["unknown", "ill"],
  ])("the dashboard shows a standby that is %s as %s", (state, shown) =>
    expect(backupHealthOf({ state: "standby", standby: { ...standby, state } }).state).toBe(shown),
  );
});

it.each([
  { hasAgent: false, warnings: [expect.stringContaining("is being deleted, to become a standby")] },
  { hasAgent: true, warnings: [] },
])("status names an interrupted way back unless an agent runs again: $hasAgent", async ({ hasAgent, warnings }) => {
  const configMap = { metadata: { annotations: { "coracle.dev/becomes-standby": '{"store":"old","text":""}' } } };
  const kube = { get: async (resource) => (resource === resources.configMaps ? configMap : hasAgent ? {} : undefined) };
  const deployment = { kube, system: { name: "kvstore", hasStandby: true }, namespaces: ["kvstore"], items: [] };
  expect(await oldStoreWarnings(deployment)).toEqual(warnings);
});
