/** Lets the programs of a release write its samples, and saves each with the content that they read from it. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, rename, writeFile } from "node:fs/promises";
import { homedir, hostname } from "node:os";
import { dirname, relative } from "node:path";
import { root } from "@coracle/testing";
import { encodePack, readFiles, type StoredFile } from "./pack.ts";
import { isReleaseName } from "./releases.ts";
import { range } from "./sample.ts";
import { Site } from "./site.ts";
import { type ReleasedSample, readSample, SAMPLES_AT_ONCE, samplesOf } from "./table.ts";

/** A shorter text may be in random bytes by chance. */
const MIN_TRACE_CHARS = 5;

/** Makes the samples that the release lacks, and says whether it has all now. One that exists is never replaced. */
export async function keepRelease(release: string, checkout: string): Promise<boolean> {
  assert(isReleaseName(release), `${release} is not the name of a release. Write its number, such as 0.3.0.`);
  const commit = execFileSync("git", ["rev-parse", "HEAD"], { cwd: checkout, encoding: "utf8" }).trim();
  const lacking = () => samplesOf(release).filter(({ file }) => !existsSync(file));
  const queue = lacking().values();
  const work = async () => {
    for (const sample of queue)
      await keepSample(sample, checkout, commit).catch((error) => console.error(`${sample.name} was not kept:`, error));
  };
  await Promise.all(range(SAMPLES_AT_ONCE).map(work));
  return lacking().length === 0;
}

async function keepSample(sample: ReleasedSample, checkout: string, commit: string): Promise<void> {
  const files = await Site.use(checkout, sample.release, async (site) => {
    await sample.write(site);
    return readFiles(site.dir);
  });
  refuseTraces(files, [checkout, root, homedir(), hostname()]);
  const packed = encodePack({ commit, files, content: await readSample(checkout, sample, files) });
  await mkdir(dirname(sample.file), { recursive: true });
  await writeFile(`${sample.file}.part`, packed);
  await rename(`${sample.file}.part`, sample.file);
  console.log(`${relative(root, sample.file)}: ${packed.length} bytes`);
}

function refuseTraces(files: readonly StoredFile[], traces: readonly string[]): void {
  for (const trace of traces.filter(({ length }) => length >= MIN_TRACE_CHARS))
    for (const { path, bytes } of files) assert(!bytes?.includes(trace), `${path} names this machine's ${trace}.`);
}
