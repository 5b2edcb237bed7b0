import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { empty, emptyDisks, strike } from "./disks.ts";
import { diagnose, RESTORE, restore, whileWatched } from "./operator.ts";
import type { Site } from "./site.ts";
import { whitewater } from "./stores.ts";
import { describeDisasters } from "./table.ts";

async function restoreFolder(site: Site): Promise<string> {
  const { folder } = JSON.parse(await site.ok(`${site.command("backup")} --out saved --json`));
  await emptyDisks(site);
  expect(await diagnose(site, RESTORE)).toBeDefined();
  await whileWatched(site, restore(site, `${site.command("restore")} --from ${folder}`));
  await site.untilServing();
  return "nothing is served until the restore";
}

async function damageMostLogs(site: Site): Promise<string> {
  await site.write("damaged");
  const mark = site.marks.at(-1);
  await strike(site, async ({ claim, folder }) => {
    if (!/-[012]$/.test(claim)) return;
    const names = (await readdir(folder, { recursive: true })).filter((name) => name.endsWith(".wal"));
    for (const file of names.map((name) => join(folder, name)))
      await writeFile(file, (await readFile(file, "latin1")).replace(mark, mark.toUpperCase()), "latin1");
  });
  const salvage = await diagnose(site, /(?<=this step loses nothing.*\n +)kubectl .*/);
  const [end] = /kubectl .* IGNORE_DAMAGE-.*/.exec(await site.status());
  await whileWatched(site, site.ok(salvage));
  await site.untilServing();
  await site.ok(end);
  await site.kubectl("rollout status statefulset/whitewater");
  await site.untilServing();
  return "nothing is served until the kubectl commands of status, which lose nothing";
}

/** As if the store had begun with an earlier moment, and the chart's values had stayed. */
async function startFromBackup(site: Site): Promise<string> {
  await site.write("seed");
  const seed = `START_FROM_URL=file:///backups START_FROM_TIME=${new Date(site.archived.timeMs).toISOString()}`;
  await site.write("after-seed");
  await site.kubectl(`set env deployment/whitewater-backup-agent ${seed} START_FROM_KEY="$(grep ^AGE backup.key)"`);
  await strike(site, async (disk) => {
    await empty(disk);
    if (disk.claim.endsWith("-0")) await site.kubectl("set env statefulset/whitewater START_FROM_BACKUP=true");
  });
  await whileWatched(site, site.untilServing());
  return "the newest moment is loaded, and not the one that the store began with";
}

describeDisasters({
  ...whitewater,
  moreRows: {
    "all disks empty, and a backup in a folder": restoreFolder,
    "three of five logs damaged": damageMostLogs,
    "all disks empty, with startFromBackup": startFromBackup,
  },
});
