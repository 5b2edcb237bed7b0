import { expect, it } from "vitest";
import { stepsFor } from "../build/steps.mjs";
import { withDependencies } from "../build/workspaces.mjs";

it("kvstore and the command need neither another system nor the EVM", () => {
  const homes = withDependencies(["cli", "kvstore"]);
  expect(homes.filter((home) => home.startsWith("systems/"))).toEqual(["systems/kvstore"]);
  expect(homes).toContain("packages/lease-log");
  expect(homes).not.toContain("packages/evm");
});

it("a build for named systems checks no types, and makes only their pages", () => {
  const optional = (options) =>
    stepsFor(options)
      .map(({ name }) => name)
      .filter((name) => /^(types|pages)/.test(name));
  expect(optional({ only: ["kvstore"] })).toEqual([]);
  expect(optional({ only: ["blockchain"] })).toEqual(["pages-blockchain"]);
  expect(optional({})).toEqual(["types"]);
});
