import { expect, it } from "vitest";
import { KEY_INPUT_SIZE, planPayout } from "../../src/bridge/ledger/plan.ts";
import { TransactionSigner } from "../../src/bridge/transaction-signer.ts";
import { openWallet } from "../../src/bridge/transactions/wallet.ts";

const wallet = openWallet(new Uint8Array(32).fill(1), "regtest", async () => undefined);
const STRANGER = new Uint8Array(22).fill(9);
const PROPOSAL = { kind: "payout", numbers: [0, 1], feeRate: 2 };

function planned() {
  const coins = [0, 1].map((index) => ({ outpoint: `${"ab".repeat(32)}:${index}`, satoshis: 100_000n }));
  const withdrawals = [0, 1].map((number) => ({
    number: BigInt(number),
    script: new Uint8Array(22).fill(number),
    satoshis: 60_000n,
    consolidationFees: 0n,
  }));
  const limits = { required: 1, maxInputs: 10, feeRate: 2, inputSize: KEY_INPUT_SIZE };
  return planPayout({ coins, withdrawals, vaultScript: wallet.script, ...limits }).payout;
}

const sign = (payout, signing = wallet) => new TransactionSigner({ wallet: signing }, "signers").sign(payout, PROPOSAL);

const adding =
  (...amounts: bigint[]) =>
  ({ outputs }) => {
    for (const [index, amount] of amounts.entries()) outputs[index].value += amount;
  };

it.each([
  ["spends a coin twice", ({ coins }) => coins.fill(coins[0])],
  ["pays a withdrawal twice", ({ withdrawals }) => withdrawals.fill(withdrawals[0])],
  ["output 0 is not what withdrawal 0 is owed", adding(1000n, -1000n)],
  ["output 1 is not what withdrawal 1 is owed", ({ outputs }) => Object.assign(outputs[1], { script: STRANGER })],
  ["its change goes to no vault", ({ outputs }) => Object.assign(outputs[2], { script: STRANGER })],
  ["its fee is", adding(-100n)],
  ["takes more from the vault", adding(1n, 0n, -1n)],
])("the bridge signs no payout whose sums are wrong: %s", async (fault, spoil) => {
  const payout = planned();
  expect(await sign(payout)).toBeDefined();
  spoil(payout);
  await expect(sign(payout)).rejects.toThrow(fault);
});

it("the bridge does not use signed bytes that differ from the payout that it has checked", async () => {
  const faulty = { ...wallet, sign: (payout) => wallet.sign({ ...payout, outputs: payout.outputs.slice(1) }) };
  await expect(sign(planned(), faulty)).rejects.toThrow("not the one that was checked");
});
