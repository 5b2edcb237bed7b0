import { hex } from "@scure/base";
import { expect, it } from "vitest";
import { consensusLogger, logMissedBlocks, namesIn } from "../../src/node/consensus-log.ts";
import { genesis, validatorKey } from "../comet/chain.ts";

const known = hex.encode(validatorKey.publicKey);
const stranger = "ab".repeat(32);

function log() {
  const lines = [];
  const write = (level) => (message, fields) => lines.push([level, message, fields]);
  return { lines, logger: consensusLogger({ info: write("info"), warn: write("warn") } as never, namesIn(genesis)) };
}

it("the log calls validators by their names, and those that joined later by their addresses", () => {
  const { lines, logger } = log();
  logger.warn({ height: 7, proposer: known, silent: [known, stranger] }, "a round ended without a block");
  const address = expect.stringMatching(/^[0-9A-F]{40}$/);
  expect(lines).toEqual([
    ["warn", "a round ended without a block", { height: 7, proposer: "v0", silent: ["v0", address] }],
  ]);
});

it("the log names the validators that miss blocks", () => {
  const { lines, logger } = log();
  const watch = logMissedBlocks(logger);
  const members = [known, stranger].map((publicKey) => ({ publicKey, power: 1, priority: 0 }));
  const take = (height, validators) => {
    const signatures = validators.map((validator) => ({ validator, signature: "" }));
    const lastCommit = { height, round: 0, hash: "", signatures };
    watch({ block: { lastCommit }, before: { lastValidators: { members, total: 2 } } } as never);
  };
  for (const height of [1, 2, 3, 4]) take(height, [stranger]);
  take(5, [known, stranger]);
  expect(lines).toEqual([
    ["warn", "a validator misses blocks", { validator: "v0", height: 3, missed: 3 }],
    ["info", "a validator signs again", { validator: "v0", height: 5, missed: 4 }],
  ]);
});
