import { expect, it } from "vitest";
import { isNewer, releaseLine, releasesOf } from "../src/releases.ts";

it.each([
  [["coracle/mezo:0.2.0", "mirror:5000/mezo:0.2.0@sha256:ab", "redis:7.4.1"], "Release: 0.2.0"],
  [["coracle/mezo:0.1.0", "coracle/mezo:0.2.0"], "Release: mixed: 0.1.0 on pod-0; 0.2.0 on pod-1"],
  [["mezo"], "Release: unknown (image tag latest)"],
])("pods with the images %o show as %s", (images, line) => {
  const pods = images.map((image, n) => ({ metadata: { name: `pod-${n}` }, spec: { containers: [{ image }] } }));
  expect(releaseLine(releasesOf("mezo", pods))).toBe(line);
});

it("releases are compared by number, and other tags are never newer", () => {
  const tags = ["0.10.0", "v0.2.1", "0.2.0", "0.1.9", "1", "latest"];
  expect(tags.filter((tag) => isNewer(tag, "0.2.0"))).toEqual(["0.10.0", "v0.2.1"]);
});
