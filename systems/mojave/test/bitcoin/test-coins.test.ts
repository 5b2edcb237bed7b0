import { expect, it } from "vitest";
import { createTestCoins } from "../../src/settlement/test-coins.ts";
import { tempChain } from "../support/temporary.ts";
import { testTerm } from "../support/term.ts";

const chain = await tempChain();

/** Runs the task in two successive terms. Returns the payments that it requested. */
async function payments(name: string): Promise<readonly unknown[]> {
  const asked: unknown[] = [];
  const call = async (method: string, params: readonly unknown[]) => {
    if (method === "getblockchaininfo") return { chain: name };
    if (method === "gettransaction") return { confirmations: 0 };
    asked.push([method, ...params]);
    return "ab".repeat(32);
  };
  const task = createTestCoins({ url: "", credentials: "" } as never, call);
  for (let term = testTerm(chain); term.epoch < 3; term = term.next()) {
    const run = task.run(term);
    await new Promise((resolve) => setImmediate(resolve));
    term.end();
    await run;
  }
  return asked;
}

it("test coins are requested once for the committer's address, even if the leader changes", async () => {
  expect(await payments("regtest")).toEqual([["sendtoaddress", expect.stringMatching(/^bcrt1p/), 1]]);
});

it("test coins are not requested on a network whose coins have value", async () => {
  expect(await payments("main")).toEqual([]);
});
