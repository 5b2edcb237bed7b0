import { expect, it } from "vitest";
import { BridgeOverview } from "../../src/bridge/overview.ts";

const deposit = (id: number, more = {}) => ({
  id: String(id),
  to: "0xab",
  amount: "10",
  block: 7,
  isFinal: true,
  ...more,
});

/** Three deposits of 10 were minted, and a withdrawal of 5 was paid. */
function bridge() {
  const chain = { lastMinted: 3n, minted: 30n, withdrawn: 5n, areDepositsPaused: false, privileged: 5, others: 0 };
  const report = { sequence: "3", held: "25", deposits: [], confirming: 0, problem: undefined };
  const locks = { report, failure: undefined };
  const withdrawals = { waiting: 0, oldest: undefined, owed: 0n, isChecked: true, problems: [] };
  const node = { time: 0, isBehind: false };
  const overview = new BridgeOverview({
    chain: () => chain,
    locks,
    withdrawals,
    now: () => node.time,
    isBehind: () => node.isBehind,
  });
  const after = (seconds: number) => {
    node.time += seconds * 1000;
    overview.update();
    return overview.health();
  };
  return { chain, report, locks, withdrawals, node, overview, after };
}

it("bridge health names the oldest pending transfer, and what it waits for", () => {
  const { chain, report, withdrawals, overview, after } = bridge();
  expect(after(1)).toEqual({ waiting: 0, shortfall: "0", problems: [] });
  Object.assign(report, { sequence: "4", held: "35", deposits: [deposit(4)], confirming: 2 });
  chain.others = 1;
  after(1);
  const waitsFor = "the votes of 4 of the 5 validators with the bridge privilege, and of 1 of the 1 without it";
  expect(after(60)).toMatchObject({ waiting: 3, oldest: { id: "4", since: "1970-01-01T00:00:02.000Z", waitsFor } });
  Object.assign(withdrawals, { waiting: 1, oldest: { id: "2", since: "1970-01-01T00:00:01.000Z" } });
  chain.areDepositsPaused = true;
  expect(after(1)).toMatchObject({ waiting: 4, oldest: { id: "2" }, problems: [expect.stringContaining("paused")] });
  const states = [deposit(3), deposit(4), deposit(5, { isFinal: false })].map((one) => overview.transferOf(one).state);
  expect(states).toEqual(["credited", "waiting", "confirming"]);
});

it.each(["Deposits", "Withdrawals"])("bridge health says '%s are paused' although no transfer waits", (kind) => {
  const { chain, after } = bridge();
  chain[`are${kind}Paused`] = true;
  expect(after(1).problems).toEqual([expect.stringContaining(`${kind} are paused. The pool's owner`)]);
});

it("bridge health reports a shortfall at once, and clears it when it is covered", () => {
  const { report, withdrawals, after } = bridge();
  report.held = "21";
  expect(after(1).shortfall).toBe("4");
  withdrawals.isChecked = false;
  expect(after(1).shortfall).toBe("4");
  withdrawals.isChecked = true;
  report.held = "25";
  expect(after(1).shortfall).toBe("0");
});

it("bridge health reports a shortfall only after a delay if a payout in flight could explain it", () => {
  const { withdrawals, after } = bridge();
  after(1);
  withdrawals.owed = 5n;
  expect([after(30), after(30)].map(({ shortfall }) => shortfall)).toEqual(["0", "0"]);
  expect(after(60).shortfall).toBe("5");
  withdrawals.owed = 0n;
  expect(after(1).shortfall).toBe("0");
});

it.each([
  ["the sidecar is unreachable", ({ locks }) => Object.assign(locks, { failure: "no answer" })],
  ["the sidecar can't read Ethereum", ({ report }) => Object.assign(report, { problem: "refused" })],
  ["the sidecar is of an older version", ({ locks }) => Object.assign(locks, { report: undefined })],
  ["some pending deposits are not listed", ({ report }) => Object.assign(report, { sequence: "200", held: "99" })],
  ["withdrawals are not checked", ({ withdrawals }) => Object.assign(withdrawals, { isChecked: false })],
  ["this node lacks blocks", ({ node }) => Object.assign(node, { isBehind: true })],
])("bridge health omits the shortfall while %s", (_, change) => {
  const parts = bridge();
  parts.after(1);
  change(parts);
  expect(parts.after(1)).not.toHaveProperty("shortfall");
});

it("bridge health fails for a transfer that waits too long, although no cause is known", () => {
  const { report, withdrawals, after } = bridge();
  Object.assign(report, { sequence: "4", held: "35", deposits: [deposit(4)] });
  const since = new Date(0).toISOString();
  withdrawals.oldest = { id: "2", direction: "withdrawal", state: "sent", since, waitsFor: "a block" };
  after(0);
  expect(after(600).problems).toEqual([]);
  expect(after(1).problems).toEqual([expect.stringContaining("The deposit 4 has waited more than 10 minutes")]);
  report.deposits = [];
  expect(after(2999).problems).toEqual([]);
  expect(after(1).problems).toEqual(["The withdrawal 2 has waited more than 60 minutes, now for a block."]);
});
