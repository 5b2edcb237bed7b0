import { signAuthorization, signTransaction, toHex } from "@coracle/evm";
import { afterEach, expect, it } from "vitest";
import { withHardfork } from "../../src/genesis/hardfork.ts";
import { genesisOf as checked, refuseMisspelledKeys } from "../../src/genesis/validate.ts";
import { evmGenesis } from "../../src/node/evm-genesis.ts";
import { ETHER } from "../genesis/fixtures.ts";
import { genesisOf, members, Network, SOON } from "./network.ts";

const [validator, user] = members;
const genesis = genesisOf(1);
const network = new Network(withHardfork(genesis, "osaka"));
afterEach(() => network.running.length > 0 && network.close());

it("a genesis keeps Cancun's rules unless `hardfork` names others", () => {
  const { evm } = genesis.app_state;
  const withEvm = (changed) => ({ ...genesis, app_state: { ...genesis.app_state, evm: { ...evm, ...changed } } });
  const timed = withEvm({ params: { ...evm.params, chain_config: { prague_time: "0" } } });
  expect(evmGenesis(timed)).toEqual(evmGenesis(genesis));
  expect(evmGenesis(genesis).config).not.toHaveProperty("pragueTime");
  const [prague, osaka] = ["prague", "osaka"].map((hardfork) => evmGenesis(withEvm({ hardfork })));
  expect([prague.config.pragueTime, prague.config.osakaTime, osaka.config.osakaTime]).toEqual([0, undefined, 0]);
  expect(prague.extraData).not.toBe(osaka.extraData);
  expect(() => checked(withEvm({ hardfork: "Osaka" }), "genesis.json")).toThrow("one of cancun, prague, osaka");
  refuseMisspelledKeys(genesis, "genesis.json");
  expect(() => refuseMisspelledKeys(withEvm({ hardFork: "osaka" }), "genesis.json")).toThrow(
    "app_state.evm.hardFork must be spelled hardfork",
  );
  expect(() => checked(withEvm({ rules: ["future"] }), "genesis.json")).toThrow(
    "rules[0] must be a rule of this version",
  );
});

it("an archive node under Osaka accepts an EIP-7702 delegation, and still serves the earlier state", async () => {
  const options = { keptStates: Number.POSITIVE_INFINITY };
  const { node, service, surplus } = await network.start(validator, options);
  const { chain } = node;
  const target = new Uint8Array(20).fill(7);
  const authorizationList = [signAuthorization({ chainId: 31_611n, address: target, nonce: 0n }, user.secret)];
  const payment = { chainId: 31_611n, nonce: 0n, to: user.operator, value: ETHER, data: new Uint8Array() };
  const fees = { gasLimit: 100_000n, maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 1n };
  const { encoded, hash } = signTransaction({ ...payment, ...fees, type: 4, authorizationList }, validator.secret);
  await service.pool.add(encoded);
  await expect.poll(() => chain.reader.position(hash), SOON).toBeDefined();
  const { balance, codeHash } = chain.state.account(user.operator);
  expect([balance, toHex(chain.state.code(codeHash))]).toEqual([11n * ETHER, `0xef0100${"07".repeat(20)}`]);
  expect(chain.reader.state(chain.genesisHash).account(user.operator).balance).toBe(10n * ETHER);
  expect([chain.stateHistory, surplus()]).toEqual([{ limit: Number.POSITIVE_INFINITY, oldest: 0n }, 0n]);
}, 600_000);
