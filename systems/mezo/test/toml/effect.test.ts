/** Every setting must be read by a part of the node, or be listed as one without effect. */
import { readSources } from "@coracle/testing";
import { expect, it } from "vitest";
import { allSpecs } from "../../src/toml/keys.ts";

const text = readSources()
  .filter(({ path }) => path.startsWith("systems/mezo/src/") && !path.includes("/toml/"))
  .map((source) => source.text)
  .join("\n");
const isRead = (key) => text.includes(`ettings["${key}"]`) || text.includes(`ettings.${key}`);

it("every setting that is documented as having an effect is read", () => {
  const keys = [...allSpecs()].filter(([, row]) => row.isUsed).map(([key]) => key);
  expect(keys.length).toBeGreaterThan(60);
  expect(keys.filter((key) => !isRead(key))).toEqual([]);
});

it("no setting that is documented as having no effect is read", () => {
  const keys = [...allSpecs()].filter(([, row]) => !row.isUsed).map(([key]) => key);
  expect(keys.filter(isRead)).toEqual([]);
});
