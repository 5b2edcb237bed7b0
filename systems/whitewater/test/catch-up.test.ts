import { RaftError } from "@coracle/raft";
import { expect, it, vi } from "vitest";
import { catchUp } from "../src/node/catch-up.ts";

const LAGGING = new RaftError("lagging", "behind");

it("a starting member waits for as long as it lags", async () => {
  const readBarrier = vi
    .fn()
    .mockRejectedValueOnce(LAGGING)
    .mockRejectedValueOnce(LAGGING)
    .mockResolvedValue(undefined);
  await catchUp({ readBarrier }, new AbortController().signal);
  expect(readBarrier).toHaveBeenCalledTimes(3);
});

it("a starting member stops waiting if there is no leader", async () => {
  const readBarrier = vi.fn().mockRejectedValue(new RaftError("no-leader", "none"));
  await catchUp({ readBarrier }, new AbortController().signal);
  expect(readBarrier).toHaveBeenCalledOnce();
});
