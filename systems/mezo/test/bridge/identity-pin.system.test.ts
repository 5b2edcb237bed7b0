import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { IdentityPin, identityFile } from "../../src/bridge/identity-pin.ts";

const dir = tempDir(beforeAll, afterAll);

const digits = (digit: string, length = 40) => `0x${digit.repeat(length)}`;
const own = { chainId: 31337, genesisHash: digits("a", 64), bridge: digits("b"), token: digits("c") };
/** Each call is a new start of the node. */
const start = (file: string, isUsed: boolean, fromGenesis = {}) =>
  new IdentityPin({ record: identityFile(join(dir, file)), fromGenesis: () => fromGenesis, isUsed: () => isUsed });

it.each([
  [{ chainId: 1 }, "its chain id is 1, not 31337"],
  [{ genesisHash: digits("1", 64) }, "its genesis block is 0x111"],
  [{ bridge: digits("2") }, "its contract is 0x222"],
  [{ token: digits("3") }, "its token is 0x333"],
])("a chain that has used its bridge refuses an Ethereum with %j after a restart", async (other, message) => {
  await start("used", false).check(own, 0n, 0n);
  await expect(start("used", true).check({ ...own, ...other }, 9n, 3n)).rejects.toThrow(message);
  await start("used", true).check(own, 9n, 3n);
  await start("used", true).check({ ...own, genesisHash: undefined }, 9n, 3n);
});

it("a wrong address of the bridge contract can be corrected only until a coin has crossed the bridge", async () => {
  await start("unused", false).check({ ...own, bridge: digits("2") }, 0n, 0n);
  await start("unused", false).check(own, 0n, 0n);
  await expect(start("unused", true).check({ ...own, bridge: digits("2") }, 1n, 1n)).rejects.toThrow("its contract");
});

it("a node without a recorded Ethereum identity checks it against the genesis and the minted deposits", async () => {
  const fromGenesis = { chainId: own.chainId, token: own.token };
  const identityPin = start("wiped", true, fromGenesis);
  await expect(identityPin.check({ ...own, token: digits("3") }, 9n, 3n)).rejects.toThrow("that the genesis names");
  await expect(identityPin.check({ ...own, chainId: 1 }, 9n, 3n)).rejects.toThrow("that the genesis names");
  await expect(identityPin.check({ ...own, bridge: digits("2") }, 2n, 3n)).rejects.toThrow("has minted 3 deposits");
  await identityPin.check(own, 3n, 3n);
  await expect(identityPin.check(own, 2n, 3n), "a known one only lags").rejects.toMatchObject({ code: "unreachable" });
});

it("a damaged record of the Ethereum identity is an error, not treated as missing", async () => {
  writeFileSync(join(dir, "damaged"), "{}");
  await expect(start("damaged", true).check(own, 3n, 3n)).rejects.toThrow("does not name an Ethereum");
});
