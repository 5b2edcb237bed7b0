import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ownProgram, root } from "@coracle/testing";
import { expect, it } from "vitest";
import { librariesUsedIn } from "../release/images/libraries.mjs";

it("images get every native library that the programs load, also on demand", () => {
  const { dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  expect(librariesUsedIn(ownProgram(""), { ...dependencies, "left-pad": "1" })).toEqual(dependencies);
});
