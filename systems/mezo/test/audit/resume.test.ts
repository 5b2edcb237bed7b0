import { expect, it } from "vitest";
import { resumeWithdrawals } from "../../src/audit/resume.ts";
import { SEQUENCES_PER_SECOND } from "../../src/precompiles/assets-bridge/state.ts";

it.each([
  ["the final block is older than the restore", "0x64", "Try again in 900 s"],
  ["a payout that was mined after the restore is not final", "0x3e9", "a payout on Ethereum is not final yet"],
])("withdrawals stay paused while %s", async (_title, timestamp, message) => {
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
    eth_getLogs: [{ blockNumber: "0x2" }],
  };
  const blocks = { finalized: { number: "0x1", timestamp }, latest: { number: "0x40" } };
  const node = { request: async (method, [tag]) => answers[method] ?? blocks[tag] };
  const options = { mezo: node, ethereum: node, bridge: `0x${"ab".repeat(20)}` };
  await expect(resumeWithdrawals(options, undefined)).rejects.toThrow(message);
});
