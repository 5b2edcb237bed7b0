import { Common, Hardfork, Mainnet } from "@ethereumjs/common";
import { createEVM } from "@ethereumjs/evm";
import { Account, createAddressFromString } from "@ethereumjs/util";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { toInteger, toWord } from "../../src/bytes/integers.ts";
import { createMachine } from "../../src/execute/create-machine.ts";
import type { ForkName } from "../../src/forks/rules.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { MemoryState } from "./memory-state.ts";
import { accounts, address, block, rulesAt, transaction } from "./programs.ts";
import { callable, program } from "./random-program.ts";

const forks: readonly (readonly [ForkName, Hardfork])[] = [
  ["eip150", Hardfork.TangerineWhistle],
  ["byzantium", Hardfork.Byzantium],
  ["constantinople", Hardfork.Constantinople],
  ["istanbul", Hardfork.Istanbul],
  ["berlin", Hardfork.Berlin],
  ["london", Hardfork.London],
  ["shanghai", Hardfork.Shanghai],
  ["cancun", Hardfork.Cancun],
  ["osaka", Hardfork.Osaka],
];

const intrinsic = 21_000n;
const named = (digits: string) => `0x${digits.padStart(40, "0")}` as const;
type Codes = Readonly<Record<string, string>>;
const slots = [0, 1, 2, 3].map(toWord);
const free = { ...block, baseFee: 0n };
const machine = createMachine({ precompiles });

function ours(fork: ForkName, codes: Codes, gas: bigint) {
  const state = new MemoryState(accounts(codes));
  machine.begin(free, rulesAt(fork), state);
  const fees = { maxFeePerGas: 0n, maxPriorityFeePerGas: 0n };
  const result = machine.transact(transaction({ ...fees, gasLimit: gas + intrinsic }));
  state.apply(machine.changes());
  return {
    gas: result.gasUsed + result.gasRefunded - intrinsic,
    status: result.status,
    output: toHex(result.output),
    logs: result.logs.map((log) => [toHex(log.address), ...log.topics.map(toHex), toHex(log.data)]),
    accounts: callable.map((digits) => {
      const account = state.account(address(digits));
      const values = slots.map((key) => toInteger(state.storage(address(digits), key) ?? new Uint8Array()));
      return [account?.balance ?? 0n, account?.nonce ?? 0n, ...values];
    }),
  };
}

async function theirs(hardfork: Hardfork, codes: Codes, gas: bigint) {
  const common = new Common({ chain: Mainnet, hardfork });
  const evm = await createEVM({ common });
  const { stateManager, journal } = evm;
  for (const [digits, code] of Object.entries(codes)) {
    const at = createAddressFromString(named(digits));
    await stateManager.putAccount(at, new Account(1n, 10n ** 18n));
    if (code !== "") await stateManager.putCode(at, fromHex(`0x${code}`));
  }
  const [caller, to, coinbase] = ["5e", "c0de", "c01"].map((digits) => createAddressFromString(named(digits)));
  // Warm addresses. ethereumjs adds them when it runs a transaction, but here only its EVM is called.
  for (const digits of ["5e", "c0de", "4"]) journal.addAlwaysWarmAddress(named(digits));
  if (common.isActivatedEIP(3651)) journal.addAlwaysWarmAddress(named("c01"));
  const header = {
    ...{ number: free.number, coinbase: coinbase!, timestamp: free.timestamp, difficulty: free.difficulty },
    ...{ prevRandao: free.prevRandao, gasLimit: free.gasLimit, baseFeePerGas: 0n, getBlobGasPrice: () => 1n },
  };
  const { execResult } = await evm.runCall({
    ...{ caller: caller!, origin: caller!, to: to!, gasLimit: gas, gasPrice: 0n },
    block: { header } as never,
  });
  for (const destroyed of execResult.selfdestruct?.keys() ?? []) {
    if (common.isActivatedEIP(6780) && !execResult.createdAddresses?.has(destroyed)) continue;
    await journal.deleteAccount(createAddressFromString(destroyed as `0x${string}`));
  }
  await journal.cleanup();
  const isRight = execResult.exceptionError === undefined;
  return {
    gas: execResult.executionGasUsed,
    status: isRight ? 1 : 0,
    output: toHex(execResult.returnValue),
    logs: isRight
      ? (execResult.logs ?? []).map(([from, topics, data]) => [toHex(from), ...topics.map(toHex), toHex(data)])
      : [],
    accounts: await Promise.all(
      callable.map(async (digits) => {
        const at = createAddressFromString(named(digits));
        const account = await stateManager.getAccount(at);
        const values = account
          ? await Promise.all(slots.map(async (key) => toInteger(await stateManager.getStorage(at, key))))
          : slots.map(() => 0n);
        return [account?.balance ?? 0n, account?.nonce ?? 0n, ...values];
      }),
    ),
  };
}

it.each(forks)("random contracts give the same results as in ethereumjs: %s", async (fork, hardfork) => {
  const gas = fc.oneof(fc.bigInt(100n, 60_000n), fc.constant(2_000_000n));
  await fc.assert(
    fc.property(program, program, program, gas, async (first, second, third, limit) => {
      const codes = { "5e": "", c0de: first, beef: second, cafe: third };
      expect(ours(fork, codes, limit)).toEqual(await theirs(hardfork, codes, limit));
    }),
    { numRuns: Number(process.env.RACE_RUNS ?? 40) },
  );
});
