import * as fc from "fast-check";
import { expect, it } from "vitest";
import { systemContracts } from "../../src/block/contracts.ts";
import { toHex } from "../../src/bytes/hex.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { developmentGenesis } from "../../src/dev/genesis.ts";
import { encodeRuleChange } from "../../src/forks/activations.ts";
import { listRules, planCancel, planSchedule } from "../../src/forks/plan.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";
import { forkConfig } from "../../src/rpc/fork-config.ts";
import { executeWitness } from "../../src/witness/execute.ts";
import { accounts, openTestChain, transfer } from "../chain/support.ts";

const NAMES = ["prague", "osaka", "own"];
const [PRAGUE, OSAKA, OWN] = [1n, 2n, 4n];
const cancun = developmentGenesis({
  chainId: 7n,
  accounts,
  balance: 0n,
  gasLimit: 30_000_000n,
  timestamp: 0n,
  fork: "cancun",
});
const alloc = {
  [toHex(accounts[0].address)]: { balance: String(10n ** 20n) },
  [toHex(systemContracts.history)]: { balance: 9 },
};
/** Without names, it stands for a program that knows no schedules. */
const configOf = (names) => ({
  ...cancun.config,
  ...(names && { onChainRules: { address: `0x${"f".repeat(39)}e`, names, extraDataOffset: 0 } }),
});

async function open(names) {
  const chain = await openTestChain({ genesis: { ...cancun, alloc, config: configOf(names) }, history: 100 });
  const node = new ChainNode(chain, { now: () => 0 });
  const mine = (change?, transactions?) =>
    node.mine({ ...(change && { extraData: encodeRuleChange(change) }), transactions }).block;
  return { chain, node, mine };
}

const prove = (chain, first, last, names) =>
  executeWitness(chain.witness({ first, last }), { forks: ForkSchedule.from(configOf(names)) }).last.number;

it("Prague's prices, header field and contracts arrive at its height, for builders, followers and provers", async () => {
  const [{ chain, mine }, follower] = [await open(NAMES), await open(NAMES)];
  const call = (nonce) => [transfer(accounts[0], nonce, { data: new Uint8Array(100).fill(1), gasLimit: 30_000n })];
  const blocks = [mine({ mask: PRAGUE, height: 3n }), mine(undefined, call(0))];
  const before = forkConfig(chain.reader).current;
  blocks.push(mine(undefined, call(1)), mine());
  expect(blocks.map(({ header }) => header.gasUsed)).toEqual([0n, 22_600n, 25_000n, 0n]);
  expect(blocks.map(({ header }) => header.requestsHash !== undefined)).toEqual([false, false, true, true]);
  const historyAt = (height) => chain.reader.state(chain.reader.hashAt(height)).account(systemContracts.history);
  expect([historyAt(2n), historyAt(3n)]).toMatchObject([
    { nonce: 0n, balance: 9n },
    { nonce: 1n, balance: 9n },
  ]);
  const after = forkConfig(chain.reader).current;
  expect([before.activationTime, after.activationTime, after.forkId === before.forkId]).toEqual([0, 3, false]);
  for (const block of blocks) follower.chain.import(block);
  expect([prove(chain, 1n, 4n, NAMES), prove(chain, 4n, 4n, NAMES)]).toEqual([4n, 4n]);
});

it("a program stops before a rule that it lacks, and one without schedules at the block that schedules", async () => {
  const [{ chain, mine }, older, oldest] = [await open(NAMES), await open(["prague", "osaka"]), await open(undefined)];
  const blocks = [mine(), mine({ mask: OWN, height: 4n }), mine(), mine()];
  const follow =
    ({ chain }) =>
    () =>
      blocks.map((block) => chain.import(block));
  expect(follow(older)).toThrow("Upgrade needed: block 4 begins rule-2");
  expect(follow(oldest)).toThrow("Block 2 is invalid: its stateRoot");
  expect(() => prove(chain, 4n, 4n, undefined)).toThrow("Block 4 is invalid: its stateRoot");
  // A newer prover can use an older program's witness.
  expect(prove(oldest.chain, 1n, 1n, NAMES)).toBe(1n);
  // Nobody can halt a chain for good with a rule that does not exist.
  expect(() => older.mine()).toThrow("Upgrade needed");
  expect(older.mine(planCancel(listRules(older.chain.forks, older.chain.head), ["rule-2"])).header.number).toBe(4n);
});

it("a waiting transaction that the new rules forbid stays out of their blocks", async () => {
  const { node, mine } = await open(NAMES);
  mine({ mask: OSAKA, height: 3n });
  node.submit(transfer(accounts[0], 0, { gasLimit: 20_000_000n }).encoded);
  mine(undefined, []);
  expect([mine().transactions.length, node.pool.size.all]).toEqual([0, 0]);
});

it("no change and no reorg alters the rules of a block that exists", async () => {
  const { chain, mine } = await open(NAMES);
  const rulesAt = (height) => `${chain.forks.rules(height, height).fork} ${chain.forks.isActive("own", height)}`;
  const change = fc.record({ mask: fc.bigInt(0n, 7n), height: fc.bigInt(0n, 8n) });
  const run = (steps) => {
    chain.rewind(chain.positionAt(0n));
    const seen = ["cancun false"];
    for (const step of steps) {
      try {
        if (step !== "reorg") seen.push(rulesAt(mine(step).header.number));
        else if (seen.length > 1 && seen.pop()) chain.rewind(chain.positionAt(chain.head.number - 1n));
      } catch (error) {
        expect(error.message).toContain("those of earlier blocks");
      }
      expect(seen.map((_, height) => rulesAt(BigInt(height)))).toEqual(seen);
    }
  };
  await fc.assert(
    fc.property(fc.array(fc.oneof(change, change, fc.constantFrom(undefined, "reorg")), { minLength: 8 }), run),
    { numRuns: 20 },
  );
});

it("an operator's mistakes are refused before anything is sent", async () => {
  const { chain, mine } = await open(NAMES);
  mine({ mask: OWN, height: 1n });
  mine({ mask: OSAKA, height: 50n });
  const rules = listRules(chain.forks, chain.head);
  expect(planSchedule(rules, ["prague"], "+10", 2n)).toEqual({ mask: PRAGUE, height: 12n });
  for (const [name, height, message] of [
    ["Prague", "20", 'no rule "Prague"'],
    ["own", "20", "active already"],
    ["prague", "3", "Choose block 7"],
    ["prague", "1h", "is not a height"],
    ["prague", "60", "includes prague"],
  ])
    expect(() => planSchedule(rules, [name], height, 2n)).toThrow(message);
  expect(() => planCancel(rules, ["prague"])).toThrow("includes prague");
});
