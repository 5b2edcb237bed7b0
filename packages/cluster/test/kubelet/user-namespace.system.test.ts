/**
 * Tests the private root of an ordinary user. It is made in a user namespace, where the kernel has stricter rules for
 * mounts.
 */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { namespaceIsolation } from "../../src/kubelet/isolation/namespaces.ts";
import type { ContainerSpec } from "../../src/kubelet/isolation/types.ts";
import { spawnContainer } from "../../src/kubelet/process/container-process.ts";
import { runToEnd } from "../../src/kubelet/process/exec.ts";
import { systemClock } from "../../src/machinery/clock.ts";

const isAllowed = (() => {
  try {
    execFileSync("unshare", ["--user", "--map-root-user", "--mount", "--pid", "--fork", "true"], { stdio: "ignore" });
    return true;
  } catch {
    return false;
  }
})();
if (!isAllowed)
  console.warn("the user namespace test is skipped: this machine does not allow unprivileged user namespaces");

describe.runIf(isAllowed)("a container in a user namespace", () => {
  let dir: string;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "coracle-userns-"));
    for (const name of ["root", "volume"]) mkdirSync(join(dir, name));
    writeFileSync(join(dir, "hosts"), "127.1.1.1 me\n");
  });
  afterAll(() => rmSync(dir, { recursive: true, maxRetries: 5 }));

  const other = { uid: 999, gid: 998, groups: [998] };

  it.each([undefined, other])("has its volumes, files, host name and user %j, and can be entered", async (user) => {
    const options = { inUserNamespace: true, hasPidNamespace: true, mapsUsers: true };
    const isolation = namespaceIsolation({ stagingDir: join(dir, "root"), ...options });
    const ids = `${user?.uid ?? 0}:${user?.gid ?? 0}`;
    rmSync(join(dir, "volume", "file"), { force: true });
    const spec: ContainerSpec = {
      hostname: "inside",
      command: ["sh", "-c", "echo $(id -u):$(id -g) > /data/file; trap 'exit 3' TERM; while :; do sleep 0.05; done"],
      env: { PATH: "/usr/bin:/bin" },
      workingDir: "/data",
      mounts: [
        { hostPath: join(dir, "volume"), mountPath: "/data", isReadOnly: false, isFile: false },
        { hostPath: join(dir, "hosts"), mountPath: "/etc/hosts", isReadOnly: true, isFile: true },
      ],
      hostDirs: [],
      isRootReadOnly: true,
      hasTty: false,
      ...(user && { user }),
    };
    const result = await spawnContainer(await isolation.launch(spec, dir), {
      containerID: "user-namespace-test",
      log: join(dir, "log"),
      exitRecord: join(dir, "exit"),
      hasStdin: false,
      limitMs: 10_000,
      clock: systemClock,
    });
    if (!result.ok) expect.fail(result.message);
    const { process: running } = result;
    await expect
      .poll(() => readFileSync(join(dir, "volume", "file"), { encoding: "utf8", flag: "a+" }))
      .toBe(`${ids}\n`);
    const command = [
      "sh",
      "-c",
      "hostname; pwd; cat /etc/hosts; stat -c %u:%g file; grep CapAmb /proc/1/status; touch /etc/x || echo sealed",
    ];
    const { output } = await runToEnd(
      await isolation.enter(spec, running.identity.pid, command),
      AbortSignal.timeout(10_000),
    );
    expect(output).toContain(`inside\n/data\n127.1.1.1 me\n${ids}\nCapAmb:\t0000000000000000\n`);
    expect(output).toContain("sealed");
    running.terminate();
    expect(await running.exit).toEqual({ exitCode: 3, wasKilled: false });
    expect(readFileSync(join(dir, "exit"), "utf8")).toBe("3\n");
  });
});
