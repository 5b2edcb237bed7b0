import { readdirSync, readlinkSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { accountOf } from "../../src/dev/accounts.ts";
import { storedGenesis } from "../../src/dev/stored-genesis.ts";

const dir = tempDir(beforeEach, afterEach);
const setup = (keyByte) => ({ genesis: {}, accounts: [accountOf(new Uint8Array(32).fill(keyByte))] });

describe("storedGenesis", () => {
  it("keeps the keys of a start that saved its own first", () => {
    const overtaken = () => {
      storedGenesis(dir, () => setup(1));
      return setup(2);
    };
    expect(() => storedGenesis(dir, overtaken)).toThrow("EEXIST");
    expect(storedGenesis(dir, () => setup(3)).accounts[0].address).toEqual(setup(1).accounts[0].address);
    expect(readdirSync(dir)).toEqual(["development.json"]);
  });

  it("keeps a broken link, which may lead to a volume that is not mounted", () => {
    symlinkSync("unmounted/keys", join(dir, "development.json"));
    expect(() => storedGenesis(dir, () => setup(1))).toThrow("EEXIST");
    expect(readlinkSync(join(dir, "development.json"))).toBe("unmounted/keys");
  });
});
