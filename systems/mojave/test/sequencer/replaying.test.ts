/** A new leader whose chain and records still lack what earlier leaders have acknowledged. */
import { expect, it } from "vitest";
import { DepositService } from "../../src/deposits/service.ts";
import { calls } from "../../src/operator/calls.ts";
import { memoryRecords } from "../support/records.ts";

const ACCOUNT = `0x${"11".repeat(20)}`;

it("a new leader gives out no deposit address, since the coins may have moved to another vault", async () => {
  const deposits = new DepositService({ records: memoryRecords(), isReplaying: () => true });
  await expect(deposits.addressFor(ACCOUNT)).rejects.toThrow("is still reading the log");
});

it.each(["pay", "rotate-key", "schedule-rules", "cancel-rules"])(
  "%s reads nothing on a new leader before the log is replayed, and fails if the term ends meanwhile",
  async (name) => {
    const log = {
      status: () => ({ role: "primary" }),
      refusal: () => undefined,
      isReplaying: () => true,
      readBarrier: () => Promise.reject(new Error("the term ended")),
    };
    const call = async () => calls[name]({ sequencer: { log } }, { to: ACCOUNT, coins: "1" });
    await expect(call()).rejects.toMatchObject({ code: "not-leader", message: "the term ended" });
  },
);
