import type { BackupContext } from "@coracle/drill";
import { expect, it } from "vitest";
import { jobBackups } from "../src/commands/backup-jobs.ts";
import type { System } from "../src/systems.ts";

it.each([
  [{}, ["backup", "/backup"]],
  [{ allowMissingSlots: true }, ["backup", "/backup", "--allow-missing-slots"]],
])("gives the backup job the CronJob's arguments, and those for %o", async (options, args) => {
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
