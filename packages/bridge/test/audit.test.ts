import { expect, it } from "vitest";
import { audit, auditText, bridgeGauges, btc, healthLines, transferText } from "../src/index.ts";

const entry = (id, amount, to = "alice") => ({ id, to, amount });

/** 100 came in, and 30 of them went out again. A deposit of 5 and a withdrawal of 7 are under way. */
const BOOKS = {
  deposits: [entry("1", 100n), entry("2", 5n)],
  credits: [entry("1", 100n)],
  withdrawals: [entry("1", 30n), entry("2", 4n), entry("3", 7n)],
  payouts: [{ ...entry("1", 28n), fee: 2n }],
  returns: [entry("2", 4n, "the sender")],
  held: 75n,
  circulating: 63n,
  unbacked: 0n,
};

it("the audit counts pending transfers as owed, not as a discrepancy", () => {
  expect(audit(BOOKS)).toMatchObject({ isClean: true, waiting: 2, owed: "12", shortfall: "0", differences: [] });
  expect(auditText(audit(BOOKS))).toMatch(/^Both chains agree/);
});

it.each([
  ["a credit without a deposit", { credits: [...BOOKS.credits, entry("9", 1n)] }, /^deposit 9 has ended, but/m],
  ["a deposit credited twice", { credits: [entry("1", 100n), entry("1", 100n)] }, /^deposit 1 has ended more/m],
  ["a credit of another amount", { credits: [entry("1", 99n)] }, /^deposit 1 began with 100 and ended with 99/m],
  ["a payout to somebody else", { payouts: [entry("1", 30n, "bob")] }, /^withdrawal 1 was for alice, and went to bob/m],
  ["a withdrawal both paid and returned", { returns: [entry("1", 30n)] }, /^withdrawal 1 has ended more/m],
  ["a number used twice", { deposits: [entry("1", 100n), entry("1", 100n)] }, /^deposit 1 has begun more/m],
  ["missing coins", { held: 74n }, /shortfall +0\.000000000000000001 BTC/],
])("the audit finds %s", (_, change, line) => {
  const report = audit({ ...BOOKS, ...change });
  expect(report.isClean).toBe(false);
  expect(auditText(report)).toMatch(line);
});

it("the audit reports coins declared as minted without a deposit, and does not count a shortfall", () => {
  const report = audit({ ...BOOKS, circulating: 63n + 10n ** 18n, unbacked: 10n ** 18n });
  expect(report.isClean).toBe(true);
  expect(auditText(report)).toContain("1 BTC were made without a deposit");
});

it("amounts are formatted without rounding", () => {
  expect([0n, 10n ** 19n, 123_456_789_000_000_000_001n].map(btc)).toEqual([
    "0 BTC",
    "10 BTC",
    "123.456789000000000001 BTC",
  ]);
});

it("a recipient can't inject terminal escape codes", () => {
  const text = transferText({ id: "1", direction: "withdrawal", state: "returned", amount: "1", to: "\u001b[2J\nx" });
  expect(text).toContain("\\u{1b}[2J\\u{a}x");
});

it("an unchecked bridge balance is reported as unchecked, not as a shortfall of zero", () => {
  const health = { waiting: 0, problems: [] };
  expect(healthLines(health)).toEqual(["no transfer waits", "its coins have not been checked"]);
  expect(bridgeGauges.bridge_shortfall_btc[1](health, 0)).toBeNaN();
});

it("the health report lists stuck transfers before pending ones", () => {
  const health = { waiting: 0, stuck: "1 deposit is stuck", shortfall: "0", problems: [] };
  expect(healthLines(health)).toEqual(["1 deposit is stuck", "no other transfer waits"]);
});

it("a transfer's text shows a missing recipient, and why the transfer was returned", () => {
  const text = transferText({ id: "1", direction: "withdrawal", state: "returned", amount: "1", to: "", reason: "x" });
  expect(text).toMatch(/to +\(none\)\n +reason +x$/);
});
