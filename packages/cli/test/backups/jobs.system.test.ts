import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { listByJob, runBackupJob } from "../../src/backups/jobs.ts";
import { tempDir } from "../temp-dir.ts";

const system = { name: "kvstore", restore: { cronJob: "c", args: ["restore", "/backup"] } };
const spec = { jobTemplate: { spec: { template: { spec: { containers: [{ args: ["backup", "/backup"] }] } } } } };
const complete = { conditions: [{ type: "Complete", status: "True" }] };

it.each([
  [{ verb: "backup" }, ["--allow-missing-slots"], ["backup", "/backup", "--allow-missing-slots"]],
  [{ verb: "restore", from: "a" }, ["--dry-run"], ["restore", "/backup", "--from", "a", "--dry-run"]],
])("the job for %o gets its arguments and the flags %o", async (task, flags, args) => {
  const kube = { get: async () => ({ spec }), create: (_, job) => Promise.reject(job) };
  await expect(runBackupJob({ kube }, system, task, flags)).rejects.toMatchObject({
    spec: { template: { spec: { containers: [{ args }] } } },
  });
});

it("shows a job's progress, leaves that out of its result, and deletes only finished jobs that nobody reads", async () => {
  const [shown, deleted] = [[], []];
  const isOver = (): boolean => shown.length > 1;
  const jobs = [
    { metadata: { name: "j" }, status: complete },
    { metadata: { name: "left-over", generateName: "c-backup-" }, status: complete },
    { metadata: { name: "running", generateName: "c-backup-" } },
    {
      metadata: { name: "concurrent", generateName: "c-backup-" },
      spec: { ttlSecondsAfterFinished: 1 },
      status: complete,
    },
    { metadata: { name: "foreign" }, status: complete },
  ];
  const kube = {
    get: async () => ({ spec, status: isOver() ? complete : {} }),
    create: async () => jobs[0],
    list: async ({ plural }) => ({ items: plural === "jobs" ? jobs : [{}] }),
    delete: async (_, name) => deleted.push(name),
    logs: async () => [Buffer.from(`progress: checking\nprogress: sending\n${isOver() ? "7 keys\n" : ""}`)],
  };
  const context = { kube, log: (line: string) => shown.push(line) };
  expect(await runBackupJob(context, system, { verb: "restore", from: "latest" }, [])).toMatchObject({
    text: "7 keys",
  });
  expect(shown).toEqual(["job/j", "sending"]);
  expect(deleted).toEqual(["j", "left-over"]);
});

it.each([
  ["Running", undefined, /7 keys/, 0],
  ["Running", 0, /It goes on/, 0],
  ["Pending", undefined, /did not start/, 1],
])("after the timeout, a job that is %s with the limit %s gives %s", async (phase, limitMs, outcome, deletions) => {
  const answers = [{ spec }, {}, { status: complete }];
  const kube = {
    get: async () => answers.shift(),
    create: async () => ({ metadata: { name: "j" } }),
    list: async () => ({ items: [{ status: { phase } }] }),
    delete: vi.fn(),
    logs: async () => [Buffer.from("7 keys")],
  };
  const run = runBackupJob({ kube, log() {}, timeoutMs: 0 }, system, { verb: "restore", from: "a" }, [], limitMs);
  expect(await run.then(({ text }) => text, String)).toMatch(outcome);
  expect(kube.delete).toHaveBeenCalledTimes(deletions);
});

it.each([
  ["JSON lines", '{"progress":"a"}\n{"text":"7 keys","replaced":"/backup/r"}', "7 keys"],
  ["the sentences of 0.2.0", "progress: a\nWhat was there before: /backup/r", "What was there before: /backup/r"],
])("learns from %s where a restore has saved what it replaced", async (_title, printed, text) => {
  const kube = {
    get: async () => ({ spec, status: complete }),
    create: async (_, job) => job,
    list: async () => ({ items: [{}] }),
    logs: async () => [Buffer.from(printed)],
  };
  const result = await runBackupJob({ kube, log() {} }, system, { verb: "restore", from: "a" }, []);
  expect(result).toMatchObject({ text, replaced: "/backup/r" });
});

it("lists the complete backups on the CronJob's PVC", async () => {
  const mountPath = tempDir();
  for (const name of ["a.kvbackup", "a.kvbackup.sha256", "b.kvbackup.partial"])
    writeFileSync(join(mountPath, name), "");
  const pod = {
    containers: [{ volumeMounts: [{ name: "b", mountPath }] }],
    volumes: [{ name: "b", persistentVolumeClaim: {} }],
  };
  const printed = [];
  const kube = {
    get: async () => ({ spec: { jobTemplate: { spec: { template: { spec: pod } } } }, status: complete }),
    async create(_, job) {
      const [{ command, args }] = job.spec.template.spec.containers;
      printed.push(execFileSync(process.execPath, [...command.slice(1), ...args]));
      return job;
    },
    list: async () => ({ items: [{}] }),
    logs: async () => printed,
  };
  expect(await listByJob({ kube, log() {} }, system.restore)).toEqual(["a.kvbackup"]);
});
