import { expect, it } from "vitest";
import { resumeWithdrawals } from "../../src/audit/resume.ts";
import { SEQUENCES_PER_SECOND } from "../../src/precompiles/assets-bridge/state.ts";

it("withdrawals stay paused while payouts from before the restore may not be final", async () => {
  const zeros = [
    "blockNumber",
    "assetsLockedSequenceStart",
    "assetsLockedSequenceTip",
    "assetsUnlockedSequenceTip",
    "btcMinted",
    "btcBurnt",
    "btcSupply",
  ];
  const answers = {
    eth_call: `0x${"1".padStart(128, "0")}`,
    mezo_bridgeStatus: {
      ...Object.fromEntries(zeros.map((name) => [name, "0"])),
      assetsUnlockedSequenceStart: String(1000n * SEQUENCES_PER_SECOND),
    },
    eth_getBlockByNumber: { number: "0x1", timestamp: "0x64", hash: `0x${"ab".repeat(32)}` },
  };
  const node = { request: async (method) => answers[method] };
  await expect(resumeWithdrawals({ mezo: node, ethereum: node }, undefined)).rejects.toThrow("Try again in 900 s");
});
