import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { recordNames } from "../../src/records/names.ts";
import { createBacklogTask, THROTTLED_BYTES_PER_SECOND, Throttle, waitingSizes } from "../../src/settlement/backlog.ts";
import { CommitmentSubmitter } from "../../src/settlement/submitter.ts";
import { signedBy } from "../support/payments.ts";
import { memoryRecords } from "../support/records.ts";
import { KEY, openRollup, SEQUENCER, USER_KEY, WALLET } from "../support/rollup.ts";
import { funded } from "../support/settlement.ts";
import { testTerm } from "../support/term.ts";

it("blocks are throttled while too much data waits to be published on Bitcoin, also after a reorg", async () => {
  await using rollup = await openRollup();
  const { chain, records } = rollup;
  const bitcoin = funded(3);
  const term = testTerm(chain, { key: KEY, records });
  const settling = new CommitmentSubmitter(term, bitcoin, WALLET, { confirmations: 1, maxFeeRate: 100, fromHeight: 0 });
  const reason = () => Buffer.from(records.get(recordNames.throttled) ?? []).toString();
  rollup.send(randomBytes(3_000));
  rollup.mine();
  rollup.prove();
  const running = createBacklogTask({ maxBytes: 2_000, pollMs: 1 }).run(term);
  await settling.round();
  await expect.poll(reason).toContain("Bitcoin is behind by more than 2000 bytes");
  bitcoin.mine();
  await settling.round();
  await expect.poll(reason).toBe("");
  bitcoin.reorganise(1, [], 0);
  await settling.round();
  await expect.poll(reason).toContain("behind");
  term.end();
  await running;
});

it("throttled blocks accumulate their byte budget for a large transaction", () => {
  const [records, throttle] = [memoryRecords(), new Throttle()];
  expect(throttle.allowance(records, 0, [])).toBe(Number.POSITIVE_INFINITY);
  records.write([[recordNames.throttled, Buffer.from("slow")]]);
  expect(throttle.allowance(records, 2_000, [500, 200, 100])).toBe(500);
  throttle.spend({ transactions: [{ encoded: new Uint8Array(500) }] } as never);
  expect(throttle.allowance(records, 3_000, [401, 100])).toBe(0);
  expect(throttle.allowance(records, 3_000, [400, 100])).toBe(3 * THROTTLED_BYTES_PER_SECOND - 500);
  expect(throttle.allowance(records, 1e9, [1 << 20])).toBe(256 << 10);
});

it("small transactions with lower tips don't starve a large one in throttled blocks", async () => {
  await using rollup = await openRollup();
  const { node, records } = rollup;
  const fields = { to: SEQUENCER, gasLimit: 100_000n };
  node.submit(signedBy(USER_KEY, { ...fields, value: 10n ** 18n, maxPriorityFeePerGas: 1n }));
  rollup.mine();
  const large = node.submit(signedBy(KEY, { ...fields, value: 0n, data: randomBytes(700), maxPriorityFeePerGas: 9n }));
  for (let count = 0; count < 12; count++) rollup.send();
  records.write([[recordNames.throttled, Buffer.from("slow")]]);
  const throttle = new Throttle();
  const counts = [0, 1_000, 2_000, 3_000, 4_000].map((now) => {
    const { block } = node.mine({ maxBytes: throttle.allowance(records, now, waitingSizes(node)) });
    throttle.spend(block);
    return block.transactions.length;
  });
  expect(counts).toEqual([0, 0, 0, 1, 3]);
  expect(node.chain.reader.position(large)).toBeDefined();
});
