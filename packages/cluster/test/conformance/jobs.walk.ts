/** Jobs and CronJobs. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { tempDir } from "../temp-dir.ts";
import { walkKind, walkStatus } from "./lifecycle.ts";
import { condition, core, isRunning, isTrue, script } from "./objects.ts";
import { gone, hasContainers, must, namespace, unique, useServer, waitFor } from "./server.ts";

useServer();

const batch = (space: string, plural = "jobs") => `/apis/batch/v1/namespaces/${space}/${plural}`;
const job = (name: string, text: string, spec: ApiObject = {}, pod: ApiObject = {}) => ({
  metadata: { name, labels: { walk: name } },
  spec: { ...spec, template: { spec: script(text, pod) } },
});
const indexed = { completionMode: "Indexed" };

describe.skipIf(!hasContainers)("Jobs", () => {
  const podsOf = async (space: string, name: string): Promise<readonly ApiObject[]> =>
    (await must("GET", `${core(space, "pods")}?labelSelector=job-name%3D${name}`)).items;
  const create = async (text: string, spec: ApiObject = {}, pod: ApiObject = {}) => {
    const [space, name] = [await namespace(), unique("job")];
    await must("POST", batch(space), job(name, text, spec, pod));
    return { space, name, path: `${batch(space)}/${name}` };
  };
  const ends = (path: string, type: "Complete" | "Failed") => waitFor(path, (object) => isTrue(object, type), 60_000);
  const active = (space: string, name: string, count: number) =>
    eventually(
      () => podsOf(space, name),
      (pods) => pods.filter(isRunning).length === count,
    );
  const indexOf = ({ metadata }: ApiObject) => metadata?.annotations?.["batch.kubernetes.io/job-completion-index"];

  it("Jobs, active pods, graceful termination", async () => {
    const { space, name, path } = await create("sleep 1000", { parallelism: 2, completions: 4 });
    await active(space, name, 2);
    await must("DELETE", path, { propagationPolicy: "Foreground" });
    await gone(path);
    expect(await podsOf(space, name)).toEqual([]);
  });
  it("Jobs, orphan pods, re-adoption", async () => {
    const { space, name } = await create("sleep 1000", { parallelism: 2, completions: 4 });
    const [first] = await active(space, name, 2);
    const path = `${core(space, "pods")}/${first?.metadata?.name}`;
    const { metadata } = await must("PATCH", path, { metadata: { ownerReferences: null } });
    await waitFor(path, (pod) => pod.metadata?.ownerReferences?.[0]?.name === name);
    const labels = Object.fromEntries(Object.keys(metadata?.labels ?? {}).map((label) => [label, null]));
    await must("PATCH", path, { metadata: { labels } });
    await waitFor(path, (pod) => pod.metadata?.ownerReferences === undefined);
  });
  it("Jobs, completion after task failure", async () => {
    const text = '[ -e "$DIR/tried" ] || { touch "$DIR/tried"; exit 1; }';
    const container = { env: [{ name: "DIR", value: "/data" }], volumeMounts: [{ name: "data", mountPath: "/data" }] };
    const pod = script(text, { restartPolicy: "OnFailure", volumes: [{ name: "data", emptyDir: {} }] });
    Object.assign(pod.containers[0], container);
    const [space, name] = [await namespace(), unique("job")];
    await must("POST", batch(space), {
      metadata: { name },
      spec: { parallelism: 2, completions: 4, template: { spec: pod } },
    });
    const { status } = await ends(`${batch(space)}/${name}`, "Complete");
    expect(status.succeeded).toBe(4);
  });
  it("Ensure Pods of an Indexed Job get a unique index.", async () => {
    const { space, name, path } = await create("test -n $JOB_COMPLETION_INDEX", {
      ...indexed,
      parallelism: 2,
      completions: 4,
    });
    expect((await ends(path, "Complete")).status.completedIndexes).toBe("0-3");
    const pods = await podsOf(space, name);
    expect(pods.map(indexOf).sort()).toEqual(["0", "1", "2", "3"]);
    for (const pod of pods) expect(pod.spec.hostname).toBe(`${name}-${indexOf(pod)}`);
  });
  it("Jobs, apply changes to status", async () => {
    const { space, name, path } = await create("sleep 1000", { parallelism: 2, completions: 4 });
    await active(space, name, 2);
    await walkStatus(path, {});
  });
  it("Jobs, manage lifecycle", async () =>
    await walkKind({
      groupVersion: "batch/v1",
      plural: "jobs",
      isNamespaced: true,
      fields: (name) => ({ spec: job(name, "exit 0", { suspend: true }).spec }),
      subresources: ["status"],
    }));

  const failOn = (action: string, ...codes: number[]) => ({
    podFailurePolicy: { rules: [{ action, onExitCodes: { operator: "In", values: codes } }] },
  });
  it("Verify Pod Failure policy allows to fail job early on exit code.", async () => {
    const { path } = await create("exit 42", { ...failOn("FailJob", 42), backoffLimit: 5 });
    const failed = await ends(path, "Failed");
    expect([condition(failed, "Failed")?.reason, failed.status.failed]).toEqual(["PodFailurePolicy", 1]);
  });
  it("Ensure pod failure policy allows to ignore failure matching on the DisruptionTarget condition", async () => {
    const volume = { name: "marks", hostPath: { path: tempDir(), type: "DirectoryOrCreate" } };
    const pod = script(
      '[ -e "$MARKS/$JOB_COMPLETION_INDEX" ] || { touch "$MARKS/$JOB_COMPLETION_INDEX"; sleep 1000; }',
      {
        volumes: [volume],
      },
    );
    Object.assign(pod.containers[0], {
      env: [{ name: "MARKS", value: "/marks" }],
      volumeMounts: [{ name: "marks", mountPath: "/marks" }],
    });
    const [space, name] = [await namespace(), unique("job")];
    const rules = [{ action: "Ignore", onPodConditions: [{ type: "DisruptionTarget", status: "True" }] }];
    const spec = { ...indexed, completions: 2, parallelism: 2, backoffLimit: 0, podFailurePolicy: { rules } };
    await must("POST", batch(space), { metadata: { name }, spec: { ...spec, template: { spec: pod } } });
    for (const { metadata } of await active(space, name, 2)) {
      const eviction = {
        apiVersion: "policy/v1",
        kind: "Eviction",
        metadata: { name: metadata?.name, namespace: space },
      };
      await must("POST", `${core(space, "pods")}/${metadata?.name}/eviction`, eviction);
    }
    expect((await ends(`${batch(space)}/${name}`, "Complete")).status.completedIndexes).toBe("0,1");
  });
  const oddFails = "exit $((JOB_COMPLETION_INDEX % 2))";
  it("Ensure that all indexes are executed for an indexed job with backoffLimitPerIndex despite some failing", async () => {
    const { path } = await create(oddFails, { ...indexed, parallelism: 2, completions: 4, backoffLimitPerIndex: 1 });
    const { status } = await ends(path, "Failed");
    expect([status.completedIndexes, status.failedIndexes, status.succeeded, status.failed]).toEqual([
      "0,2",
      "1,3",
      2,
      4,
    ]);
  });
  it("Terminate job execution when the maxFailedIndexes is exceeded", async () => {
    const text = "test $JOB_COMPLETION_INDEX != 0 || exit 1; sleep 1000";
    const spec = { ...indexed, parallelism: 1, completions: 4, backoffLimitPerIndex: 0, maxFailedIndexes: 0 };
    const failed = await ends((await create(text, spec)).path, "Failed");
    expect([condition(failed, "Failed")?.reason, failed.status.failedIndexes]).toEqual([
      "MaxFailedIndexesExceeded",
      "0",
    ]);
  });
  it("Mark indexes as failed when the FailIndex action is matched in podFailurePolicy", async () => {
    const text = "test $JOB_COMPLETION_INDEX != 0 || exit 42";
    const spec = { ...indexed, parallelism: 2, completions: 2, backoffLimitPerIndex: 1, ...failOn("FailIndex", 42) };
    const { status } = await ends((await create(text, spec)).path, "Failed");
    expect([status.failedIndexes, status.completedIndexes, status.failed]).toEqual(["0", "1", 1]);
  });
  it.each([
    ["all indexes succeeded", "exit 0", {}],
    [
      "succeededCount rule",
      "test $JOB_COMPLETION_INDEX = 0 || sleep 1000",
      { successPolicy: { rules: [{ succeededCount: 1 }] } },
    ],
    [
      "succeededIndexes rule",
      "test $JOB_COMPLETION_INDEX = 0 || sleep 1000",
      { successPolicy: { rules: [{ succeededIndexes: "0" }] } },
    ],
  ])("Ensure that job with successPolicy: %s", async (_, text, spec) => {
    const all = { successPolicy: { rules: [{ succeededIndexes: "0-1" }] } };
    const { path } = await create(text, { ...indexed, parallelism: 2, completions: 2, ...all, ...spec });
    const complete = await ends(path, "Complete");
    expect(condition(complete, "SuccessCriteriaMet")).toMatchObject({ status: "True", reason: "SuccessPolicy" });
  });
});

/** Each takes one to two minutes, since a schedule has no smaller unit. */
describe.concurrent("CronJobs", { timeout: 200_000 }, () => {
  const create = async (spec: ApiObject, text = "sleep 300") => {
    const [space, name] = [await namespace(), unique("cron")];
    await must("POST", batch(space, "cronjobs"), {
      metadata: { name },
      spec: { schedule: "*/1 * * * *", jobTemplate: { spec: job(name, text).spec }, ...spec },
    });
    return { space, path: `${batch(space, "cronjobs")}/${name}` };
  };
  const jobs = async (space: string): Promise<readonly ApiObject[]> => (await must("GET", batch(space))).items;
  const minute = 60_000;
  const later = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

  it("CronJob AllowConcurrent", async () => {
    const { space } = await create({ concurrencyPolicy: "Allow" });
    await eventually(
      () => jobs(space),
      ({ length }) => length >= 2,
      2.5 * minute,
    );
  });
  it("CronJob Suspend", async () => {
    const { space } = await create({ suspend: true });
    await later(1.2 * minute);
    expect(await jobs(space)).toEqual([]);
  });
  it("CronJob ForbidConcurrent", async () => {
    const { space, path } = await create({ concurrencyPolicy: "Forbid" });
    await eventually(
      () => jobs(space),
      ({ length }) => length === 1,
      1.5 * minute,
    );
    await later(1.2 * minute);
    expect(await jobs(space)).toHaveLength(1);
    expect((await must("GET", path)).status.active).toHaveLength(1);
  });
  it("CronJob ReplaceConcurrent", async () => {
    const { space } = await create({ concurrencyPolicy: "Replace" });
    const [first] = await eventually(
      () => jobs(space),
      ({ length }) => length === 1,
      1.5 * minute,
    );
    await eventually(
      () => jobs(space),
      (all) => all.length === 1 && all[0]?.metadata?.uid !== first?.metadata?.uid,
      1.5 * minute,
    );
  });
  it("CronJob API Operations", async () =>
    await walkKind({
      groupVersion: "batch/v1",
      plural: "cronjobs",
      isNamespaced: true,
      fields: (name) => ({ spec: { schedule: "0 0 1 1 *", jobTemplate: { spec: job(name, "exit 0").spec } } }),
      status: { lastScheduleTime: "2026-01-01T00:00:00Z" },
    }));
});
