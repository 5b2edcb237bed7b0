import { describe, expect, it } from "vitest";
import { isMatch, parseQuery, rangeOf, tagsOf } from "../../src/comet/query.ts";

const tags = new Map([
  ["tm.event", ["Tx"]],
  ["tx.height", ["12"]],
  ["message.sender", ["0xAb", "0xCd"]],
  ["ethereum_tx.amount", ["123456789012345678901234567890"]],
  ["fee.paid", ["5.5abtc"]],
]);

describe("a CometBFT event query", () => {
  it.each([
    "tm.event='Tx'",
    "tm.event = 'Tx' AND tx.height > 11 AND tx.height <= 12",
    "message.sender='0xCd'",
    "message.sender CONTAINS 'xA' AND message.sender EXISTS",
    "ethereum_tx.amount>123456789012345678901234567889",
    "fee.paid>=5.5 AND fee.paid<6",
  ])("matches: %s", (text) => {
    expect(isMatch(parseQuery(text), tags)).toBe(true);
  });

  it.each([
    "tm.event='NewBlock'",
    "tx.height<12",
    "tx.hash EXISTS",
    "message.sender='0xab'",
    "ethereum_tx.amount>123456789012345678901234567890",
  ])("does not match: %s", (text) => {
    expect(isMatch(parseQuery(text), tags)).toBe(false);
  });

  it.each(["", "tm.event", "tm.event='Tx' AND", "tm.event='Tx' OR a='b'", "a=b", "a='b", `a='${"x".repeat(600)}'`])(
    "is refused: %s",
    (text) => {
      expect(() => parseQuery(text)).toThrow(/query/);
    },
  );

  it.each([
    ["tx.height=5", 5, 5],
    ["tx.height>5 AND tx.height<8", 6, 7],
    ["tx.height>=5 AND tx.height<=7.5", 5, 7],
    ["a='b'", 1, 100],
    ["tx.height>500", 501, 100],
  ])("reports which heights can match: %s", (text, first, last) => {
    expect(rangeOf(parseQuery(text), "tx.height", { first: 1, last: 100 })).toEqual({ first, last });
  });
});

it("collects 100,000 values of one tag, in order", () => {
  const values = Array.from({ length: 100_000 }, (_, i) => String(i));
  const tags = tagsOf([{ type: "tx_log", attributes: values.map((value) => ({ key: "txLog", value })) }]);
  expect(tags.get("tx_log.txLog")?.join()).toBe(values.join());
});
