import { readFile } from "node:fs/promises";
import { root } from "@coracle/testing";
import { describe, it, vi } from "vitest";
import { decodePack } from "../released/pack.ts";
import { keptReleases, readSample, SAMPLES_AT_ONCE, samplesOf } from "../released/table.ts";

vi.setConfig({ maxConcurrency: SAMPLES_AT_ONCE, testTimeout: 400_000 });

describe.each(keptReleases())("the data of release %s", (release) => {
  for (const sample of samplesOf(release))
    it.concurrent(`opens with the same content, and goes on: ${sample.name}`, async ({ expect }) => {
      const { files, content } = decodePack(await readFile(sample.file));
      expect(await readSample(root, sample, files)).toEqual(content);
    });
});
