/** Tests securityContext: users, groups and the ownership of files. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { asUser, wantedUser } from "../../src/kubelet/pod/security.ts";
import type { Fixture } from "../kubelet/cluster-fixture.ts";
import { isolationLevels, openFixture, sh } from "../kubelet/cluster-fixture.ts";
import { tempDir } from "../temp-dir.ts";

const isRoot = process.getuid?.() === 0;
const container = sh("main", "true");
const program = { command: [], user: 0 };
const metadata = { name: "pod", namespace: "default", uid: "1" };

describe("runAsUser", () => {
  it("of the container overrides the pod's, and is unset by default", () => {
    const spec = { containers: [], securityContext: { runAsUser: 1000, fsGroup: 2000, supplementalGroups: [4000] } };
    expect(wantedUser({ metadata, spec }, container, program)).toEqual({ uid: 1000, gid: 0, groups: [0, 4000, 2000] });
    const own = { ...container, securityContext: { runAsUser: 7, runAsGroup: 8 } };
    expect(wantedUser({ metadata, spec }, own, program)).toMatchObject({ uid: 7, gid: 8 });
    expect(wantedUser({ metadata, spec: { containers: [] } }, container, program)).toBeUndefined();
  });

  it("must not be root under runAsNonRoot", () => {
    const pod = { metadata, spec: { containers: [], securityContext: { runAsNonRoot: true } } };
    const message = 'container has runAsNonRoot and image will run as root (pod: "pod_default(1)", container: main)';
    expect(() => wantedUser(pod, container, program)).toThrow(message);
    expect(() => wantedUser(pod, { ...container, securityContext: { runAsUser: 0 } }, program)).toThrow(
      "container's runAsUser breaks non-root policy",
    );
    expect(wantedUser(pod, container, { command: [] })).toBeUndefined();
  });

  it("gets the cluster's programs mounted at a path that the user can read", () => {
    const closed = tempDir();
    const spec = { hostname: "", command: [], workingDir: "/", isRootReadOnly: false, hasTty: false };
    const env = { PATH: `${closed}/cluster/programs:/usr/bin` };
    const user = { uid: 1, gid: 1, groups: [] };
    const given = { ...spec, env, mounts: [], hostDirs: [`${closed}/cluster/programs`] };
    const adapted = asUser(given, user, `${closed}/cluster`);
    expect(adapted?.env.PATH).toBe("/run/coracle/programs:/usr/bin");
    expect(adapted?.mounts).toMatchObject([
      { hostPath: `${closed}/cluster/programs`, mountPath: "/run/coracle/programs" },
    ]);
    expect(asUser({ ...given, hostDirs: [closed] }, user, `${closed}/cluster`)).toBeUndefined();
  });
});

describe.runIf(isRoot && isolationLevels.includes("namespaces"))("a pod's user", () => {
  let fixture: Fixture;
  beforeAll(async () => {
    fixture = await openFixture("namespaces");
  });
  afterAll(() => fixture.close());

  it("gets the private files that root has left on its volume", async () => {
    const volumeMounts = [{ name: "data", mountPath: "/data" }];
    const asRoot = sh("before", "umask 077; mkdir /data/keys; echo secret > /data/keys/key");
    const asItself = sh("main", "cat /data/keys/key; exec sleep 100");
    await fixture.runReady("heir", {
      volumes: [{ name: "data", emptyDir: {} }],
      initContainers: [{ ...asRoot, volumeMounts }],
      containers: [{ ...asItself, volumeMounts, securityContext: { runAsUser: 1000 } }],
    });
    await expect.poll(() => fixture.logs("heir")).toBe("secret\n");
  });

  it("runs the container and exec commands, and fsGroup owns the volumes", async () => {
    await fixture.runReady("demo", {
      securityContext: { runAsUser: 1000, runAsGroup: 3000, fsGroup: 2000 },
      volumes: [
        { name: "data", emptyDir: {} },
        {
          name: "info",
          downwardAPI: { defaultMode: 0o440, items: [{ path: "name", fieldRef: { fieldPath: "metadata.name" } }] },
        },
      ],
      containers: [
        {
          ...sh("main", "id; echo hello > /data/file; echo again >> /dev/stdout; nslookup; exec sleep 100"),
          volumeMounts: [
            { name: "data", mountPath: "/data" },
            { name: "info", mountPath: "/info" },
          ],
        },
      ],
    });
    // busybox sorts the groups, and GNU's id puts the primary one first.
    await expect
      .poll(() => fixture.logs("demo"))
      .toMatch(/^uid=1000\S* gid=3000\S* groups=(2000\S*,3000|3000\S*,2000)\S*\nagain\nnslookup: usage/);
    const { stdout } = await fixture.exec(
      "demo",
      "sh",
      "-c",
      "id -u; stat -c '%u %g' /data/file; stat -Lc '%a %g' /info/name; touch /usr/x || echo no",
    );
    expect(stdout).toBe("1000\n1000 2000\n440 2000\nno\n");
  });

  it("may listen on privileged ports", async () => {
    await fixture.runReady("low", { securityContext: { runAsUser: 1000 }, containers: [sh("main", "exec sleep 100")] });
    const script = "require('net').createServer().listen(81, '127.0.0.97', () => process.exit(process.getuid() / 100))";
    expect(await fixture.exec("low", "node", "-e", script)).toMatchObject({ exitCode: 10, stderr: "" });
  });
});
