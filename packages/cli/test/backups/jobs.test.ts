import { expect, it } from "vitest";
import { runBackupJob } from "../../src/backups/jobs.ts";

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
