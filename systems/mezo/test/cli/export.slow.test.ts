import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { toHex } from "@coracle/evm";
import { afterEach, expect, it } from "vitest";
import { TEST_TOKEN } from "../../src/bridge/networks.ts";
import { runProgram } from "../../src/cli/program.ts";
import { validate } from "../../src/genesis/validate.ts";
import { operatorBech32 } from "../../src/keys/bech32.ts";
import { validatorPoolAt } from "../../src/node/validators.ts";
import { btc } from "../../src/precompiles/btc.ts";
import { transactionOf } from "../genesis/fixtures.ts";
import { genesisOf, members, Network, SOON } from "../node/network.ts";
import { inputOf } from "../precompiles/chain.ts";

const [staying, lost] = members;
const genesis = genesisOf(2);
genesis.app_state.bridge.source_btc_token = TEST_TOKEN;
const before = new Network(genesis);
let after: Network | undefined;
afterEach(() => Promise.all([before.close(), after?.close()]));

/** Runs the export in this process, and returns the written file as an object. */
async function exported(...flags) {
  const file = join(before.dir, "exported.json");
  const home = join(before.dir, String(staying.index));
  expect(await runProgram(["export", "--home", home, "--output-document", file, ...flags])).toBe(0);
  return JSON.parse(await readFile(file, "utf8"));
}

it("mezod export creates a genesis with the same accounts, whose chain can run without a lost validator", async () => {
  for (const member of [staying, lost]) await before.start(member);
  const { chain } = before.running[0].node;
  const data = inputOf(btc, "approve", lost.operator, 5n);
  const { encoded, hash } = transactionOf(staying, 0n, { to: btc.address, data });
  await before.running[0].service.pool.add(encoded);
  await expect.poll(() => chain.reader.position(hash), SOON).toBeDefined();
  const config = join(before.dir, String(staying.index), "config");
  await mkdir(config);
  await writeFile(join(config, "genesis.json"), JSON.stringify(genesis));
  await expect(exported()).rejects.toThrow("is in use");
  await before.stop(lost);
  await before.stop(staying);
  const { number, stateRoot } = chain.head;

  await expect(exported()).rejects.toThrow("is not its halt-height");
  const same = await exported("--dead-chain");
  expect(same.app_state.bridge.paused_revision).toBe("2");
  expect(() => validate(same, "exported.json")).not.toThrow();
  expect(same).toMatchObject({ chain_id: "mezo_31611-2", initial_height: Number(number) + 1 });
  expect(same.app_state.evm.state.root).toBe(toHex(stateRoot));
  expect(same.app_state.poa.validators).toHaveLength(2);

  await expect(exported("--hardfork", "osaka")).rejects.toThrow("is not its halt-height");
  await writeFile(join(config, "app.toml"), `halt-height = ${number}\n`);

  // With both validators, the remaining one could not decide alone and the chain would stand still.
  after = new Network(await exported("--remove-validator", operatorBech32(lost.operator), "--hardfork", "osaka"));
  expect(after.genesis.app_state.bridge.paused_revision).toBeUndefined();
  const { node } = await after.start(staying);
  await expect.poll(() => node.chain.head.number, SOON).toBeGreaterThan(number + 1n);
  const { state } = node.chain;
  expect(validatorPoolAt(state).validators.operators()).toEqual([staying.operator]);
  expect(state.account(staying.operator)).toMatchObject({ nonce: 1n });
  expect([chain, node.chain].map(({ forks, head }) => forks.rulesOf(head).fork)).toEqual(["cancun", "osaka"]);
}, 600_000);
