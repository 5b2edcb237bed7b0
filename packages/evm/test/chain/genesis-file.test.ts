import { expect, it } from "vitest";
import { parseGenesis, roundingAdvice } from "../../src/chain/genesis-file.ts";
import { genesisChanges } from "../../src/state/genesis.ts";

const ADDRESS = "7df9a875a174b3bc565e6424a0050ebc1b2d1d82";
const FILE = `{
  // 1e400 and a " in a comment
  "config": { "chainId": 1337, "shanghaiTime": 0 }, "gasLimit": "30000000", "mixhash": "0x00",
  "alloc": { "0x${ADDRESS}": { "balance": "5" } },
}`;
const withBalance = (literal) => parseGenesis(FILE.replace('"5"', literal));
const balanceOf = (literal) => genesisChanges(withBalance(literal).alloc).accounts[0].account.balance;

it.each([
  ["1234567890123456789", 1234567890123456789n],
  ["1000000000000000000000", 10n ** 21n],
  ["1.5e+30", 15n * 10n ** 29n],
  ["70.0", 70n],
  ['"0x1e5"', 0x1e5n],
])("the balance %s is read exactly", (literal, wei) => expect(balanceOf(literal)).toBe(wei));

it.each(["1.00000000000000000001", "-1", "1e999999999"])("the balance %s is refused as it is written", (literal) =>
  expect(() => balanceOf(literal)).toThrow(`"${literal}" is not a number`),
);

it.each([
  ["chainId", "chainID", "config.chainID must be spelled chainId"],
  ["chainId", "networkId", "config.chainId is missing"],
  ["shanghaiTime", "shanghai_time", "config.shanghai_time must be spelled shanghaiTime"],
  ["gasLimit", "gaslimit", "gaslimit must be spelled gasLimit"],
  ["0x00", "0x01", "mixhash must be spelled mixHash"],
  ["alloc", "Alloc", "Alloc must be spelled alloc"],
  ["alloc", "accounts", "alloc must be an object"],
  ["balance", "Balance", `alloc.0x${ADDRESS}.Balance must be spelled balance`],
  ["balance", "wei", "has wei, which is not read"],
  ['"alloc": {', `"alloc": { "${ADDRESS.toUpperCase()}": {},`, "twice"],
])("a genesis with %s changed to %s is refused by name", (right, wrong, message) =>
  expect(() => parseGenesis(FILE.replace(right, wrong))).toThrow(message),
);

it("the owner of a chain that began with a rounded balance learns what to write", () => {
  expect(roundingAdvice(withBalance("1234567890123456789"))).toContain("write 1234567890123456768 for");
  expect(roundingAdvice(withBalance("1000000000000000000"))).toBe("");
});
