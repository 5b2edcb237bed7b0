import { audit } from "@coracle/bridge";
import { encodeRlp, toHex } from "@coracle/evm";
import { expect, it } from "vitest";
import { spentFindings, withUnswept } from "../../src/audit/outside.ts";
import { UnsweptScan } from "../../src/audit/unswept.ts";
import { readTransaction } from "../../src/bitcoin/block.ts";
import { accountScript } from "../../src/bridge/deposits/deposits.ts";
import { acceptRefund } from "../../src/deposits/requests.ts";
import { withTakeover } from "../../src/leader/key-history.ts";
import { recordNames } from "../../src/records/names.ts";
import { scriptOf, spend } from "../fees/sim/stand-ins.ts";
import { memoryRecords } from "../support/records.ts";

const [VAULT, FORMER, OWN, THIEF] = [1, 2, 3, 4].map(scriptOf);
const ACCOUNT = new Uint8Array(20).fill(7);
const NAME = { script: accountScript(ACCOUNT), value: 0n };

it.each([
  ["a tenth as the fee", OWN, 90_000n, 0n, 0],
  ["more than a tenth as the fee", OWN, 89_999n, 0n, 1],
  ["a share for somebody else", OWN, 95_000n, 4_000n, 1],
  ["half of a late deposit as the fee", FORMER, 50_000n, 0n, 0],
  ["a share of a late deposit for somebody else", FORMER, 50_000n, 49_000n, 1],
])("the audit judges a forward that takes %s", (_, script, forwarded, diverted, thefts) => {
  const accountAt = (each: Uint8Array) => (OWN.equals(each) ? toHex(ACCOUNT) : undefined);
  const scan = new UnsweptScan({ vaults: [FORMER, VAULT], accountAt });
  const payment = readTransaction(spend([{ txid: "11".repeat(32), index: 0 }], [{ script, value: 100_000n }, NAME]));
  const outputs = [
    { script: VAULT, value: forwarded },
    NAME,
    ...(diverted ? [{ script: THIEF, value: diverted }] : []),
  ];
  scan.add(payment, 1, VAULT);
  scan.add(readTransaction(spend([{ txid: payment.id, index: 0 }], outputs)), 2, VAULT);
  expect(scan.taken).toHaveLength(thefts);
});

const ID = `${"11".repeat(32)}:0`;

it("a refund without an order fails the audit, until the operator accepts that recipient", () => {
  const records = memoryRecords();
  const side = { taken: [], deposits: [], refunds: [{ id: ID, script: toHex(THIEF) }] };
  const differences = () => spentFindings(side as never, records, "regtest").differences;
  records.write([acceptRefund(ID, toHex(OWN))]);
  expect(differences()).toMatchObject([{ id: ID, problem: expect.stringContaining("may be stolen") }]);
  records.write([acceptRefund(ID, toHex(THIEF))]);
  expect(differences()).toEqual([]);
});

it("a refund from before the takeover is a note, and a later one without an order fails the audit", () => {
  const [records, id] = [memoryRecords(), new Uint8Array(32).fill(1)];
  records.write([
    [recordNames.keyHistory, withTakeover(undefined, { first: ACCOUNT, account: ACCOUNT, id, number: 1 }, 5n).encoded],
    [recordNames.takeover(100n), encodeRlp([[ACCOUNT, VAULT, 1, ACCOUNT, id]])],
  ]);
  const refundAt = (height: number) =>
    spentFindings(
      { taken: [], deposits: [], refunds: [{ id: ID, script: toHex(OWN), height }] } as never,
      records,
      "regtest",
    );
  expect(refundAt(99)).toEqual({ differences: [], unchecked: [expect.stringContaining("before the takeover")] });
  expect(refundAt(101).differences).toHaveLength(1);
});

it("a small payment to an address that was not watched yet is shown, and only a large one fails the audit", () => {
  const none = { deposits: [], credits: [], withdrawals: [], payouts: [], returns: [] };
  const clean = audit({ ...none, held: 0n, circulating: 0n, unbacked: 0n });
  const missing = (satoshis: bigint) =>
    withUnswept(clean, memoryRecords(), 1, [{ id: ID, to: toHex(ACCOUNT), satoshis, height: 1, isAtAccount: true }]);
  expect(missing(99_999n)).toMatchObject({ isClean: true, unchecked: [expect.stringContaining("find-deposits")] });
  expect(missing(100_000n).isClean).toBe(false);
});
