/** Tests Foundry's cast and forge with the commands that their users type. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { program } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { copyProject, type DevelopmentChain, solc, startChain } from "./chain.ts";

const [cast, forge] = ["cast", "forge"].map(program);
const run = promisify(execFile);

describe.runIf(cast && forge)("Foundry", () => {
  let chain: DevelopmentChain;
  let project: Awaited<ReturnType<typeof copyProject>>;
  let env = {};
  let key = "";
  beforeAll(async () => {
    [chain, project] = await Promise.all([startChain(), copyProject()]);
    env = { ...process.env, HOME: project.dir, ETH_RPC_URL: chain.url, FOUNDRY_SOLC: solc, NO_COLOR: "1" };
    key = chain.accounts[0]!.privateKey;
    await type(forge, "build");
  }, 60_000);
  afterAll(async () => {
    await Promise.all([chain?.stop(), project?.remove()]);
  });

  /** Runs a command, and resolves with its output. */
  const type = async (name, ...words) =>
    (await run(name, words, { cwd: project.dir, env, maxBuffer: 1 << 24 })).stdout.trim();
  // Put --json first, because an option that takes a list would include it.
  const read = async (name, command, ...words) => JSON.parse(await type(name, command, "--json", ...words));

  it("forge deploys a contract; cast uses it, reads its events and traces it", async () => {
    const create = ["contracts/Counter.sol:Counter", "--private-key", key, "--broadcast"];
    const { deployedTo } = await read(forge, "create", ...create, "--constructor-args", "7");
    const sent = await read(cast, "send", "--private-key", key, deployedTo, "raise(uint256)", "5");
    expect(sent.status).toBe("0x1");
    expect(await type(cast, "call", deployedTo, "value()(uint256)")).toBe("12");
    expect(await read(cast, "logs", "--address", deployedTo, "Raised(address indexed,uint256)")).toHaveLength(1);
    expect(await type(cast, "receipt", sent.transactionHash, "gasUsed")).toBe(String(Number(sent.gasUsed)));
    // cast executes the block again, with the state that the node provides.
    expect(await type(cast, "run", sent.transactionHash)).toContain("Transaction successfully executed");
    // Do not check the exit code, which the cast from npm does not pass on.
    const refused = await run(cast!, ["call", deployedTo, "raise(uint256)", "500"], { env }).catch((error) => error);
    expect(refused.stderr).toContain('execution reverted, data: "0x6073b21f');
  }, 60_000);

  it("forge sends a script's transactions, and tests on a copy of the chain", async () => {
    const words = ["forge/Deploy.s.sol", "--rpc-url", chain.url, "--private-key", key, "--broadcast"];
    const [{ returns }] = (await type(forge, "script", ...words, "--json"))
      .split("\n")
      .filter((line) => line.includes('"returns"'))
      .map((line) => JSON.parse(line));
    const COUNTER = returns.counter.value;
    expect(await type(cast, "call", COUNTER, "value()(uint256)")).toBe("8");
    env = { ...env, COUNTER };
    expect(await type(forge, "test", "--fork-url", chain.url)).toContain("1 passed");
    expect(await type(cast, "call", COUNTER, "value()(uint256)")).toBe("8");
  }, 60_000);
});
