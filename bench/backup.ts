/**
 * What kvstore's backups cost, and how fast they restore. Three members, the agent and the S3 server are processes on
 * this machine, so they share its CPUs and its disk.
 *
 *     npm run bench -- backup [--rounds 5] [--writes 200000] [--gigabytes 1]
 *
 * `WEED=` names SeaweedFS' program. The restore needs free space of about twelve times `--gigabytes`; 0 leaves it out.
 */
import { startS3Server } from "@coracle/testing";
import { archivingSection } from "./backup/archiving.ts";
import { largeRestoreSection, replaySection } from "./backup/restores.ts";
import { defer, withCleanup } from "./harness/cleanup.ts";
import { parseOptions } from "./harness/options.ts";
import { benchmark } from "./harness/report.ts";

const options = parseOptions({ rounds: 5, writes: 200_000, gigabytes: 1 });

/** The whole run is long, so each section is shown as soon as it is measured. */
async function section(measure: () => Promise<string[]>): Promise<string[]> {
  const paragraphs = await withCleanup(measure);
  console.error(paragraphs.join("\n\n"));
  return paragraphs;
}

await benchmark(async () => {
  const s3 = await startS3Server();
  defer(() => s3.stop());
  const bucket = { ...s3, url: await s3.createBucket("bench") };
  return [
    ...(await section(() => archivingSection(bucket, options))),
    ...(await section(() => replaySection(bucket, options))),
    ...(options.gigabytes > 0 ? await section(() => largeRestoreSection(bucket, options.gigabytes)) : []),
  ];
});
