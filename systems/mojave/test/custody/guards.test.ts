/** Settings with which the coins would be locked or forgotten. */
import { toHex } from "@coracle/evm";
import { expect, it } from "vitest";
import { bitcoinKey, taprootOf } from "../../src/bitcoin/keys.ts";
import { bridgeStatus } from "../../src/bridge/status/status.ts";
import { custodyIn, recordedVaults } from "../../src/custody/record.ts";
import { custodyText, parseCustody, publicKeyOf } from "../../src/custody/setting.ts";
import { createCustodyBridge } from "../../src/custody/task.ts";
import { createPolicyTask } from "../../src/leader/policy.ts";
import { activationIn } from "../../src/records/activation.ts";
import { decodeMint, origins } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { DEFAULT_POLICY, type Policy, policyChange, policyIn } from "../../src/records/policy.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { tempChain } from "../support/temporary.ts";
import { type TestTerm, testTerm } from "../support/term.ts";

const chain = await tempChain();

const [ours, other] = [1, 2].map((byte) => custodyText(1, 1, [publicKeyOf(new Uint8Array(32).fill(byte))]));
const [vault] = parseCustody(ours, "regtest").vaults;

function rollup(policy: Partial<Policy> = {}, given: Partial<TestTerm> = {}) {
  const term = testTerm(chain, given);
  const { records } = term;
  const bitcoin = new FakeBitcoin();
  bitcoin.mine(3);
  records.write([[recordNames.key, term.key], policyChange({ ...DEFAULT_POLICY, ...policy })]);
  return {
    ...{ bitcoin, records, key: term.key },
    status: () => bridgeStatus(records, chain),
    /** Runs the bridge until it has nothing to do. */
    bridge(custody?: string) {
      const next = term.next();
      const options = { bitcoin, confirmations: 1, signers: () => [], wanted: async () => custody };
      return createCustodyBridge(options).run(next, next.end);
    },
    set(wanted: Partial<Policy>) {
      const next = term.next();
      return createPolicyTask({ wanted, hasOlderStandby: () => false, standbys: () => [] }).run(next, next.end);
    },
  };
}

it.each([0, 500])("CUSTODY is refused with BITCOIN_DATA=%i, whichever of the two is set first", async (dataFrom) => {
  const { bridge, set, records } = rollup({ dataFrom });
  await expect(bridge(ours)).rejects.toThrow("set BITCOIN_DATA=true");
  expect(custodyIn(records)).toBeUndefined();
  await set({ dataFrom: 1 });
  await bridge(ours);
  await expect(set({ dataFrom })).rejects.toThrow("Unset BITCOIN_DATA");
  expect([custodyIn(records), policyIn(records).dataFrom]).toEqual([ours, 1]);
});

it("a new multisig bridge has no deposit address and mints nothing until nodes validate against Bitcoin", async () => {
  const { bridge, set, status, records, bitcoin } = rollup({ checksFrom: 0 });
  const account = { satoshis: 0n, script: Buffer.from(`6a14${"09".repeat(20)}`, "hex") };
  bitcoin.pay([{ satoshis: 50_000n, script: vault.script }, account]);
  bitcoin.mine();
  await bridge(ours);
  expect(status().address).toBeUndefined();
  expect(status()).toMatchObject({ creditsWaiting: 0, problem: expect.stringContaining("BITCOIN_CHECKS=true") });
  await set({ checksFrom: 1 });
  await bridge(ours);
  expect([status().address, status().problem, activationIn(records)?.from]).toEqual([vault.address, undefined, 1]);
  const mints = Array.from(records.list("credit/"), ([, mint]) => decodeMint(mint).origin);
  expect([...new Set(mints)]).toEqual([origins.activation, origins.bitcoin]);
});

it("after a rebuild, CUSTODY must begin with the vault that the on-chain activation message names", async () => {
  const lost = rollup();
  await lost.bridge(ours);
  const { bridge, status, records } = rollup({}, { key: lost.key });
  records.write([[recordNames.activation, lost.records.get(recordNames.activation)]]);
  expect(recordedVaults(records)).toMatchObject({ custody: undefined, firstScript: toHex(vault.script) });
  await expect(bridge(other)).rejects.toThrow("CUSTODY is another rollup's");
  await expect(bridge()).rejects.toThrow("The bridge began with another vault");
  expect(status().address).toBeUndefined();
  await bridge(ours);
  expect(status().address).toBe(vault.address);
});

it("without CUSTODY or an activation message, a started bridge's first address is that of the sequencers' key", async () => {
  const { bridge, records, key } = rollup({ checksFrom: 0, dataFrom: 0 });
  const keyScript = toHex(taprootOf(bitcoinKey(key, "deposits"), "regtest").script);
  expect(recordedVaults(records)).toEqual({ keyScript });
  await bridge();
  expect(recordedVaults(records)).toEqual({ keyScript, firstScript: keyScript });
});
