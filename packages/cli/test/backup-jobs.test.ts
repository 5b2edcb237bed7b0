import type { BackupContext } from "@coracle/drill";
import { expect, it } from "vitest";
import { jobBackups } from "../src/commands/backup-jobs.ts";
import type { System } from "../src/systems.ts";

it.each([
  [{}, ["backup", "/backup"]],
  [{ allowMissingSlots: true }, ["backup", "/backup", "--allow-missing-slots"]],
])("the backup job gets the CronJob's arguments, plus the flags for the options %o", async (options, args) => {
  const template = { spec: { containers: [{ args: ["backup", "/backup"] }] } };
  const kube = {
    get: async () => ({ spec: { jobTemplate: { spec: { template } } } }),
    create: (_: unknown, job: unknown) => Promise.reject(job),
  };
  const { save } = jobBackups({ name: "kvstore", restore: { cronJob: "c", args: [] } } as unknown as System, options);
  await expect(save({ kube } as unknown as BackupContext)).rejects.toMatchObject({
    spec: { template: { spec: { containers: [{ args }] } } },
  });
});

it("shows a job's progress while it runs, and leaves that out of its result", async () => {
  const shown: string[] = [];
  const spec = { jobTemplate: { spec: { template: { spec: { containers: [{}] } } } } };
  const isOver = (): boolean => shown.length > 1;
  const kube = {
    get: async () => ({ spec, status: { conditions: isOver() ? [{ type: "Complete", status: "True" }] : [] } }),
    create: async () => ({ metadata: { name: "j" } }),
    list: async () => ({ items: [{}] }),
    logs: async () => [Buffer.from(`progress: checking\nprogress: sending\n${isOver() ? "7 keys\n" : ""}`)],
  };
  const { find } = jobBackups({ name: "kvstore", restore: { cronJob: "c", args: [] } } as unknown as System, {});
  const context = { kube, log: (line: string) => shown.push(line) } as unknown as BackupContext;
  expect(await (await find("latest")).restore(context)).toMatchObject({ text: "7 keys" });
  expect(shown).toEqual(["job/j", "sending"]);
});
