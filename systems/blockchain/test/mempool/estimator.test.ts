import { expect, it } from "vitest";
import { FeeEstimator } from "../../src/mempool/fees/estimator.ts";

function addTransactions(estimator: FeeEstimator, name: string, height: number): string[] {
  const keys = Array.from({ length: 30 }, (_, i) => `${name} ${i}`);
  for (const key of keys) estimator.added(key, 5000, height);
  return keys;
}

/** All its transactions were confirmed at once, in block 10. */
function trainedEstimator(): FeeEstimator {
  const estimator = new FeeEstimator();
  estimator.block(10, addTransactions(estimator, "first", 9));
  return estimator;
}

it("transactions that a reorganisation confirms no longer count as waiting", () => {
  const estimator = trainedEstimator();
  estimator.block(10, addTransactions(estimator, "second", 10));
  for (const height of [11, 12]) estimator.block(height, []);
  expect(estimator.explain(2, 0.85)).toMatchObject({ rate: 5000, pass: { waiting: 0, failed: 0 } });
});

it("transactions that arrive after the tip has moved back don't count as late", () => {
  const estimator = trainedEstimator();
  addTransactions(estimator, "second", 5);
  expect(estimator.estimate(2, 0.85)).toBe(5000);
});
