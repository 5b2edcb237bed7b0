import { expect, it } from "vitest";
import { overviewOf, planCustody, reportOf } from "../../src/custody/overview.ts";
import { parseCustody, publicKeyOf } from "../../src/custody/setting.ts";

const [a, b, c, d] = [1, 2, 3, 4].map((byte) => publicKeyOf(new Uint8Array(32).fill(byte)));
const custody = `0;2:${a},${b},${c}`;
const further = `${custody};2:${a},${b},${d}`;
const { address } = parseCustody(custody, "regtest").vaults[0];
const records = { address, chain: "regtest", fromHeight: 1, custody };
const signer = (key: string, more = {}) => ({ url: `http://${key}`, key, custody, ...more });
const silent = { url: "http://gone", problem: "no answer" };

it.each([
  ["one does not answer", [signer(a), signer(b), silent], 2],
  ["one is there twice", [signer(a), signer(a), silent], 1],
  ["one is not in the vault", [signer(a), signer(d)], 1],
  ["one has a problem", [signer(a), signer(b, { problem: "it is reading" })], 1],
  ["one has another vault", [signer(a), signer(b, { custody: `0;1:${b}` })], 1],
  ["one knows the next vault already", [signer(a), signer(b, { custody: further })], 2],
])("the custody overview counts the signers that can sign if %s", (_, signers, available) => {
  const overview = overviewOf(records, signers);
  expect([overview.available, overview.problem !== undefined]).toEqual([available, available < 2]);
});

it("while coins move to a new vault, the custody overview counts only signers that know it", () => {
  const overview = overviewOf({ ...records, custody: further }, [signer(a), signer(b, { custody: further })]);
  expect(overview).toMatchObject({ available: 1, next: parseCustody(further, "regtest").vaults[1].address });
});

it("planCustody appends the new signers and threshold to the CUSTODY setting", () => {
  const signers = [signer(a), signer(b), signer(d)];
  expect(planCustody(records, [...signers, silent], { threshold: 2, keys: [a, b, d] })).toBe(further);
  const without = { ...records, custody: undefined };
  expect(planCustody(without, signers, { threshold: 2, keys: [] })).toBe(`1;${address};2:${a},${b},${d}`);
});

it.each([
  ["a key that no signer reports", [signer(a), signer(b)], 2, [a, b, d], "answers with the key"],
  ["all signers while one is silent", [signer(a), signer(b), silent], 2, [], "http://gone"],
  ["more signatures than keys", [signer(a), signer(b)], 3, [], "give 3 signatures"],
  ["the same vault again", [signer(a), signer(b), signer(c)], 2, [], "a vault twice"],
])("a custody plan is refused with %s", (_, signers, threshold, keys, reason) => {
  expect(() => planCustody(records, signers, { threshold, keys })).toThrow(reason);
});

it.each([null, {}, { key: `${a},${d}` }, { key: [a] }])(
  "the custody overview takes no key from a signer's malformed answer %j",
  (status) => {
    expect(reportOf("http://signer", status)).toEqual({ url: "http://signer", problem: "no answer with a key" });
  },
);
