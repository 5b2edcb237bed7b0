import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";
import { releaseOf } from "../release/version.mjs";
import { isSince } from "../released/releases.ts";
import { DATA_DIR, keptReleases, samplesOf } from "../released/table.ts";

it("every release in the guide to upgrading has its test data, and no other", () => {
  const guide = readFileSync(join(root, "docs/reference/upgrade-notes.md"), "utf8");
  const listed = [...guide.matchAll(/^\| ([^|]+) \| [0-9a-f]{7,} \|/gm)].map(([, name]) => name.replace(" ", "-"));
  // A release can't name its own commit, and a release candidate is not listed.
  const earlier = keptReleases().filter((release) => release !== releaseOf(root) && !/^\d.*-/.test(release));
  expect(earlier).toEqual(listed.filter((release) => release !== releaseOf(root)).reverse());
});

// The workflow that publishes a tag runs the tests first.
it.runIf(process.env.GITHUB_REF_TYPE === "tag")("the release that is being published has its test data", () => {
  expect(keptReleases(), `Run: node scripts/released-data.mjs ${releaseOf(root)}`).toContain(releaseOf(root));
});

it.each(keptReleases())("release %s has all its samples, and no file that is never opened", (release) => {
  const wanted = samplesOf(release).map(({ file }) => basename(file));
  expect(readdirSync(join(DATA_DIR, release)).sort()).toEqual(wanted.sort());
});

it("releases are ordered by their numbers, after the previews", () => {
  const ordered = ["preview-1", "preview-2", "0.1.0", "0.9.0", "0.10.0", "1.0.0"];
  for (const [index, release] of ordered.entries())
    expect(ordered.filter((first) => isSince(release, first))).toEqual(ordered.slice(0, index + 1));
});
