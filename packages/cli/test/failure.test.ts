import { describe, expect, it } from "vitest";
import { drillSettings, optionsToRepeat } from "../src/commands/drill-options.ts";
import { whyShared } from "../src/failure/manifests.ts";
import { Redaction, withNewSecrets } from "../src/failure/secrets.ts";
import type { Manifest } from "../src/objects/manifests.ts";

const object = (kind: string, name: string, rest: object) => ({ apiVersion: "v1", kind, metadata: { name }, ...rest });
const workload = (spec: object): Manifest => object("StatefulSet", "db", { spec: { template: { spec } } });
const base64 = (text: string): string => Buffer.from(text).toString("base64");

describe("passwords", () => {
  const env = [
    { name: "DB_PASSWORD", value: "in-a-variable" },
    { name: "SIGNER_PRIVATE_KEY", value: "in-a-key" },
    { name: "MEMBERS_SECRET", value: "db-auth" },
    { name: "URL", value: "redis://app:in-a-url@db:6379" },
  ];
  const objects = [
    object("Secret", "db-auth", {
      data: { password: base64("in-a-secret\n"), user: base64("postgres"), pin: base64("12") },
    }),
    object("ConfigMap", "settings", {
      data: { conf: "masterauth in-a-secret\nreplication: { password: 'in-a-file' }" },
    }),
    workload({ containers: [{ image: "postgres", args: ["--requirepass", "in-a-word"], env }] }),
  ];
  const redaction = new Redaction(objects, ["--set", "auth.password=in-a-flag"]);
  const redacted = objects.map((each) => redaction.manifest(each));

  it("are in no manifest, and all else is", () => {
    expect(JSON.stringify(redacted)).not.toMatch(/in-a-|aW4tYS|"12"/);
    expect(JSON.stringify(redacted)).toMatch(/"image":"postgres".*"value":"db-auth".*redis:\/\/app:<redacted-\d>@db/);
  });

  it("are in no text", () => {
    const text = redaction.text(`postgres: AUTH in-a-secret ${base64("in-a-secret")} in-a-flag`);
    expect(text).toMatch(/^postgres: AUTH <redacted-1> <redacted-1> <redacted-\d>$/);
  });

  it("get new values that agree where the old ones did", () => {
    let count = 0;
    expect(withNewSecrets(redacted, () => `new${++count}`)).toMatchObject([
      { stringData: { password: "new1", user: "new2", pin: "new3" } },
      { data: { conf: "masterauth new1\nreplication: { password: 'new4' }" } },
      {},
    ]);
  });
});

it("a service that writes outside its cluster is not run a second time", () => {
  const mounting = (readOnly: boolean) =>
    workload({
      volumes: [{ name: "data", hostPath: { path: "/srv/db" } }],
      containers: [{ volumeMounts: [{ name: "data", mountPath: "/data", readOnly }] }],
    });
  expect(whyShared([mounting(true)])).toBeUndefined();
  expect(whyShared([mounting(false)])).toBe("StatefulSet db writes to a folder outside the cluster");
  expect(whyShared([object("PersistentVolume", "disk", {})])).toContain("exists already");
});

describe("--sequence", () => {
  it("keeps the order, and has the default faults' load and limits", () => {
    const settings = drillSettings({ sequence: "pause,kill" });
    expect(settings).toMatchObject({ faults: ["pause", "kill"], isOrdered: true, rounds: 0, holdMs: 2000 });
    expect(drillSettings({ sequence: "none" }).faults).toEqual([]);
    expect(() => drillSettings({ sequence: "kill", fault: "kill" })).toThrow("either --fault or --sequence");
    expect(() => drillSettings({ load: "full" })).toThrow("needs --sequence");
  });

  it.each([{}, { fault: "kill" }, { fault: "kill", hold: "3", ops: "write=1" }, { context: "staging" }])(
    "repeats the load and the limits of %j",
    (options) => {
      const { holdMs, timeoutMs, mix, rounds } = drillSettings(options);
      const repeated = drillSettings({ sequence: "kill", ...optionsToRepeat(options) });
      expect(repeated).toMatchObject({ holdMs, timeoutMs, mix, rounds: rounds && 0 });
    },
  );
});
