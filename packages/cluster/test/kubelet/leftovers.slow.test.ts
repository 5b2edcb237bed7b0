/** No process may outlive its cluster, whatever is happening when the cluster stops. */
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, it } from "vitest";
import { allProcesses, environmentOf, hasProc } from "../../src/kubelet/process/proc.ts";
import { systemClock } from "../../src/machinery/clock.ts";
import { type Fixture, isolationLevels, openFixture, sh } from "./cluster-fixture.ts";

let fixture: Fixture;
afterEach(() => fixture.close());

/** The processes that have the variable in their environment. All of the pod's processes inherit it. */
const withVariable = (value: string): number[] =>
  allProcesses()
    .filter(({ pid, state }) => state !== "Z" && environmentOf(pid)?.includes(`TEST_POD=${value}`))
    .map(({ pid }) => pid);

const marked = (value: string, script: string) => ({ ...sh("main", script), env: [{ name: "TEST_POD", value }] });
const busy = "while :; do sleep 0.05; done";

describe.runIf(hasProc).each(isolationLevels)("stopping the cluster with isolation %s", (isolation) => {
  it("kills a process whose record could not be written to disk", async () => {
    const name = `unwritten-${isolation}-${process.pid}`;
    const startTimeoutMs = 29_999;
    let starts = 0;
    /** Called when the process has started but is not yet recorded. */
    const spawned = (): void => {
      const [folder = ""] = readdirSync(join(fixture.dir, "pods"));
      const record = join(fixture.dir, "pods", folder, "containers/main/run.json.new");
      if (starts++ === 0) mkdirSync(record);
      else rmSync(record, { recursive: true, force: true });
    };
    const clock = {
      now: systemClock.now,
      after(ms: number, callback: () => void) {
        if (ms === startTimeoutMs) spawned();
        return systemClock.after(ms, callback);
      },
    };
    fixture = await openFixture(isolation, { clock, timing: { startTimeoutMs } });
    await fixture.run("pod", { containers: [marked(name, busy)] });
    await fixture.until(
      "pod",
      (pod) => pod?.status?.containerStatuses?.[0]?.state?.waiting?.reason === "CreateContainerError",
    );
    await fixture.kubelet.stop(100);
    expect(starts).toBeGreaterThan(0);
    expect(withVariable(name)).toEqual([]);
  });

  it("starts a crashing container only once if the timer of its back-off is late", async () => {
    const [startTimeoutMs, backoffBaseMs, runMs] = [29_999, 20, 200];
    const startTimes: number[] = [];
    const clock = {
      now: systemClock.now,
      after(ms: number, callback: () => void) {
        if (ms === startTimeoutMs) startTimes.push(performance.now());
        return systemClock.after(ms + 5 * backoffBaseMs, callback);
      },
    };
    fixture = await openFixture(isolation, { clock, timing: { startTimeoutMs, backoffBaseMs } });
    await fixture.run("pod", { containers: [sh("main", `sleep ${runMs / 1000}; exit 1`)] });
    await expect.poll(() => startTimes.length).toBeGreaterThanOrEqual(4);
    const gaps = startTimes.slice(1).map((time, index) => time - startTimes[index]);
    expect(Math.min(...gaps)).toBeGreaterThanOrEqual(runMs);
  });

  it("kills a process that left its group, forks constantly and keeps starting new programs", async () => {
    const name = `restless-${isolation}-${process.pid}`;
    fixture = await openFixture(isolation);
    // While a process replaces its program, /proc does not show its environment, and so not whose process it is.
    // Both kinds end by themselves after some minutes, in case this run is killed.
    const again = 'export N=$((N + 1)); [ $N -gt 500000 ] || exec sh -c "$AGAIN"';
    const restless = `export N=0 AGAIN='${again}'; for n in 1 2; do setsid sh -c "$AGAIN" & done`;
    const forking = "i=0; while [ $((i += 1)) -lt 10000 ]; do setsid sleep 100 & sleep 0.02; done";
    const fertile = `for n in 1 2 3; do setsid sh -c '${forking}' & done`;
    await fixture.run("pod", { containers: [marked(name, `${restless}; ${fertile}; ${busy}`)] });
    await expect.poll(() => withVariable(name).length).toBeGreaterThan(10);
    await fixture.kubelet.stop(1000);
    // Look several times, for the reason above.
    for (let look = 0; look < 20; look++) expect(withVariable(name)).toEqual([]);
  });

  it("kills adopted pods, even if the kubelet is still starting", async () => {
    const name = `early-${isolation}-${process.pid}`;
    fixture = await openFixture(isolation);
    // With another policy, the disconnected kubelet would start the container again.
    await fixture.runReady("pod", { restartPolicy: "Never", containers: [marked(name, busy)] });
    fixture.crash();
    const next = fixture.another();
    const started = next.start();
    await next.stop(100);
    await started;
    expect(withVariable(name)).toEqual([]);
  });

  it("kills a running exec, and leaves no process of an exec requested during the stop", async () => {
    const name = `exec-${isolation}-${process.pid}`;
    fixture = await openFixture(isolation);
    await fixture.runReady("pod", { containers: [marked(name, busy)] });
    const under = fixture.exec("pod", "sh", "-c", `setsid sleep 1000 & ${busy}`);
    await expect.poll(() => withVariable(name).length).toBeGreaterThan(4);
    const stopped = fixture.kubelet.stop(0);
    const late = fixture.exec("pod", "sleep", "1000").catch((error: Error) => error);
    await stopped;
    expect((await under).exitCode).toBe(137);
    await late;
    expect(withVariable(name)).toEqual([]);
  });
});
