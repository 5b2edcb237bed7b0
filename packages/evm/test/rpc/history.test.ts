/** Tests what queries over a range of blocks read, and what they wait for. */
import { expect, it, vi } from "vitest";
import { latest } from "../../src/rpc/block-id.ts";
import { deadlineIn } from "../../src/rpc/call/deadline.ts";
import { logQuery } from "../../src/rpc/events/log-filter.ts";
import { searchLogs } from "../../src/rpc/events/search.ts";
import { feeHistory } from "../../src/rpc/fees.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { FakeChain, log } from "./chain.ts";

it("a search for all logs reads the receipts only of blocks that have some", async () => {
  const chain = new FakeChain();
  for (const logs of [[], [log(1, 2)], []]) chain.extend(logs);
  const receipts = vi.spyOn(chain, "receipts");
  const found = await searchLogs(chain as never, logQuery.read({ fromBlock: "0x0" }), resolveLimits({}));
  expect(found).toMatchObject([{ blockNumber: "0x2" }]);
  expect(receipts).toHaveBeenCalledOnce();
});

it("eth_feeHistory calls the chain's thread only if rewards are requested, and outside its deadline", async () => {
  let now = 0;
  const minimumTip = vi.fn(async () => {
    now += 2_500;
    return 5n;
  });
  const request = { count: 1n, newest: latest, cap: 100, startDeadline: () => deadlineIn(50, () => now) };
  const ask = (percentiles) =>
    feeHistory(new FakeChain() as never, { minimumTip } as never, { ...request, percentiles });
  expect(await ask([])).toMatchObject({ oldestBlock: "0x0" });
  expect(minimumTip).not.toHaveBeenCalled();
  expect(await ask([50])).toMatchObject({ reward: [["0x5"]] });
});
