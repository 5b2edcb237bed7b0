import { describe, expect, it } from "vitest";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { toInteger, toWord } from "../../src/bytes/integers.ts";
import { createMachine } from "../../src/execute/create-machine.ts";
import { ExecutionAborted, InvalidTransaction } from "../../src/execute/errors.ts";
import type { FrameEnd, FrameStart } from "../../src/execute/tracer.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import type { Executable, HostPrecompile } from "../../src/types.ts";
import { MemoryState } from "./memory-state.ts";
import { accounts, address, block, contract, machineWith, message, rulesAt, sender, transaction } from "./programs.ts";

const wealth = 10n ** 18n;
/** Adds 1 to slot 0. */
const counter = "5f54600101805f55";
const returnWord = "5f5260205ff3";

describe("in old forks", () => {
  it.each(["frontier", "berlin"] as const)("%s refuses a sender with code, as all forks do (EIP-3607)", (fork) => {
    const { machine } = machineWith({ c0de: "00" }, { fork });
    expect(() => machine.transact(transaction({ sender: contract }))).toThrow(
      expect.objectContaining({ reason: "SENDER_HAS_CODE" }),
    );
  });

  it.each([
    ["berlin", "03", false],
    ["berlin", "02", true],
    ["homestead", "03", true],
    ["paris", "03", true],
  ] as const)("under %s, a failed call leaves the empty account of precompile %s: %s", (fork, digits, stays) => {
    const empty = { balance: "0x0", nonce: "0x0", code: "0x", storage: {} };
    const callers = accounts({ c0de: `6000600060006000600060${digits}6000f100`, "5e": "" });
    const machine = createMachine({ precompiles });
    machine.begin(block, rulesAt(fork), new MemoryState({ ...callers, [toHex(address(digits))]: empty }));
    machine.call(message());
    expect(machine.changes().accounts).toEqual([]);
    expect(machine.transact(transaction()).status).toBe(1);
    expect(machine.account(address(digits)) !== undefined).toBe(stays);
  });
});

describe("a transaction", () => {
  it("transfers value, pays the tip to the block's producer, and burns the base fee", () => {
    const { machine } = machineWith({});
    const to = address("70");
    const result = machine.transact(transaction({ to, value: 5n }));
    expect(result).toMatchObject({ status: 1, gasUsed: 21_000n, logs: [] });
    expect(machine.account(sender)).toMatchObject({ nonce: 2n, balance: wealth - 5n - 21_000n * 12n });
    expect(machine.account(to)?.balance).toBe(5n);
    expect(machine.account(block.coinbase)?.balance).toBe(21_000n * 2n);
  });

  const refusals: readonly (readonly [string, Partial<Executable>])[] = [
    ["NONCE_TOO_LOW", { nonce: 0n }],
    ["NONCE_TOO_HIGH", { nonce: 2n }],
    ["SENDER_HAS_CODE", { sender: contract }],
    ["GAS_LIMIT_REACHED", { gasLimit: block.gasLimit + 1n }],
    ["TIP_ABOVE_FEE_CAP", { maxPriorityFeePerGas: 13n }],
    ["FEE_CAP_TOO_LOW", { maxFeePerGas: 9n }],
    ["INSUFFICIENT_FUNDS", { value: wealth }],
    ["INTRINSIC_GAS", { gasLimit: 20_999n }],
    ["INIT_CODE_TOO_LARGE", { to: undefined, data: new Uint8Array(49_153) }],
    ["BLOBS_MISSING", { blobVersionedHashes: [], maxFeePerBlobGas: 1n }],
    ["BLOB_HASH_VERSION", { blobVersionedHashes: [new Uint8Array(32)], maxFeePerBlobGas: 1n }],
    ["TYPE_NOT_SUPPORTED", { authorizationList: [] }],
  ];
  it.each(refusals)("is refused with %s, and changes nothing", (reason, fields) => {
    const { machine } = machineWith({ c0de: counter });
    let error: unknown;
    try {
      machine.transact(transaction(fields));
    } catch (thrown) {
      error = thrown;
    }
    expect(error).toBeInstanceOf(InvalidTransaction);
    expect(error).toMatchObject({ reason });
    expect(machine.changes().accounts).toEqual([]);
  });

  it("takes no more gas than the block has left", () => {
    const { machine } = machineWith({ c0de: "5b5f56" });
    machine.transact(transaction({ gasLimit: 20_000_000n }));
    expect(() => machine.transact(transaction({ nonce: 2n, gasLimit: 10_000_001n }))).toThrow("gas limit reached");
    expect(machine.transact(transaction({ nonce: 2n, gasLimit: 10_000_000n })).error).toBe("out of gas");
  });

  it("that reverts pays its fee and changes nothing else", () => {
    const { machine } = machineWith({ c0de: `${counter}5f5ffd` });
    const result = machine.transact(transaction({ value: 7n }));
    expect(result).toMatchObject({ status: 0, error: "execution reverted" });
    expect(machine.account(contract)?.balance).toBe(wealth);
    expect(machine.account(sender)?.balance).toBe(wealth - result.gasUsed * 12n);
    expect(machine.changes().accounts.flatMap(({ storage }) => storage)).toEqual([]);
  });

  it("lets an account delegate to another one's code (EIP-7702)", () => {
    const { machine } = machineWith({ c0de: counter }, { fork: "prague" });
    const authority = address("a0");
    const authorization = { chainId: 1n, address: contract, nonce: 0n, authority };
    const result = machine.transact(transaction({ to: authority, authorizationList: [authorization] }));
    expect(result.status).toBe(1);
    const change = machine.changes().accounts.find((account) => toHex(account.address) === toHex(authority));
    expect(change).toMatchObject({ account: { nonce: 1n }, storage: [{ value: Uint8Array.of(1) }] });
    expect(machine.changes().codes.map(({ code }) => toHex(code))).toEqual([`0xef0100${toHex(contract).slice(2)}`]);
  });

  it.each([
    ["an existing account", "a1", 1n, 12_500n],
    ["a new account", "a0", 0n, 0n],
    ["an existing account with a wrong nonce", "a1", 0n, 0n],
  ])("gets EIP-7702's refund, if any, for the authorization of %s", (_, digits, nonce, gasRefunded) => {
    // The counter uses enough gas to raise the cap on refunds above 12,500.
    const { machine } = machineWith({ c0de: counter, a1: "" }, { fork: "prague" });
    const authorization = { chainId: 1n, address: contract, nonce, authority: address(digits) };
    const gasUsed = 21_000n + 25_000n + 22_113n - gasRefunded;
    expect(machine.transact(transaction({ authorizationList: [authorization] }))).toMatchObject({
      gasUsed,
      gasRefunded,
    });
    expect(machine.account(sender)?.balance).toBe(wealth - gasUsed * 12n);
  });
});

describe("a block", () => {
  it("reverts to a checkpoint, and continues as if the later changes had never happened", () => {
    const { machine } = machineWith({ c0de: counter });
    machine.transact(transaction());
    const before = machine.changes();
    const checkpoint = machine.checkpoint();
    machine.transact(transaction({ nonce: 2n }));
    machine.addBalance(address("99"), 3n);
    machine.revert(checkpoint);
    expect(machine.changes()).toEqual(before);
    machine.transact(transaction({ nonce: 2n }));
    const slots = machine.changes().accounts.flatMap(({ storage }) => storage);
    expect(slots.map(({ value }) => toInteger(value))).toEqual([2n]);
  });

  it("reverts to a checkpoint even if a read-only call ran in between", () => {
    const { machine } = machineWith({ c0de: counter });
    const checkpoint = machine.checkpoint();
    machine.call(message());
    machine.transact(transaction());
    machine.transact(transaction({ nonce: 2n }));
    machine.revert(checkpoint);
    expect(machine.changes().accounts).toEqual([]);
  });

  it("clears a destroyed contract's slots, and restores them on a revert to a checkpoint", () => {
    // Adds 1 to slot 0 if it is called with data. Otherwise it destroys itself.
    const { machine } = machineWith(
      { c0de: `366006575fff5b${counter}` },
      { fork: "shanghai", storage: { "0x0": "0x5" } },
    );
    const touch = (nonce: bigint, size: number) => machine.transact(transaction({ nonce, data: new Uint8Array(size) }));
    touch(1n, 1);
    const counted = machine.changes();
    const checkpoint = machine.checkpoint();
    touch(2n, 0);
    const gone = machine.changes().accounts.find((account) => toHex(account.address) === toHex(contract));
    expect(gone).toMatchObject({ account: undefined, isStorageCleared: true });
    machine.revert(checkpoint);
    expect(machine.changes()).toEqual(counted);
  });

  it("makes system calls without fees", () => {
    const { machine } = machineWith({ c0de: "335f55" });
    expect(machine.systemCall(contract, new Uint8Array(0)).status).toBe(1);
    expect(machine.changes()).toMatchObject({
      accounts: [{ address: contract, storage: [{ value: fromHex(`0x${"f".repeat(39)}e`) }] }],
    });
  });
});

describe("the hash of an earlier block", () => {
  it("is looked up once per block, since BLOCKHASH is cheap to call in a loop", () => {
    // BLOCKHASH of the block before this one, twice.
    const { machine, state } = machineWith({ c0de: `6001430340506001430340${returnWord}` });
    const asked: bigint[] = [];
    const blockHash = (number: bigint) => {
      asked.push(number);
      return new Uint8Array(32).fill(asked.length);
    };
    for (const fill of [1, 2]) {
      machine.begin({ ...block, blockHash }, rulesAt("cancun"), state);
      expect(machine.call(message({})).output).toEqual(new Uint8Array(32).fill(fill));
    }
    expect(asked).toEqual([block.number - 1n, block.number - 1n]);
  });
});

describe("a call", () => {
  it("sees state overrides, and changes nothing", () => {
    const { machine } = machineWith(
      { c0de: `${counter}5f54${returnWord}` },
      { storage: { "0x0": "0x5", "0x1": "0x6" } },
    );
    const key = new Uint8Array(32);
    const stateDiff = [{ key, value: toWord(40) }];
    expect(toInteger(machine.call(message()).output)).toBe(6n);
    expect(toInteger(machine.call(message(), { overrides: [{ address: contract, stateDiff }] }).output)).toBe(41n);
    expect(toInteger(machine.call(message(), { overrides: [{ address: contract, state: [] }] }).output)).toBe(1n);
    expect(machine.changes().accounts).toEqual([]);
    expect(toInteger(machine.call(message()).output)).toBe(6n);
  });

  it("can be aborted, even inside nested calls", () => {
    // Calls itself for ever, in a loop.
    const { machine } = machineWith({ c0de: "5b5f5f5f5f5f305af1505f56" });
    let asked = 0;
    const run = () => machine.call(message({ gasLimit: 1n << 60n }), { shouldAbort: () => ++asked > 3 });
    expect(run).toThrow(ExecutionAborted);
    expect(machine.call(message({ to: address("70") })).status).toBe(1);
  });

  it("goes 1,024 calls deep", () => {
    // Each frame returns one more than the frame that it called.
    const code = `60205f5f5f5f305af1505f51600101${returnWord}`;
    const { machine } = machineWith({ c0de: code });
    expect(toInteger(machine.call(message({ gasLimit: 1n << 50n })).output)).toBe(1025n);
  });
});

describe("a tracer", () => {
  it("is told of each call frame and the gas that it used", () => {
    const { machine } = machineWith({ c0de: `5f5f5f5f600761beef5af1${returnWord}`, beef: "60016002015f5ffd" });
    const heard: (FrameStart | FrameEnd)[] = [];
    let gas = 0n;
    const result = machine.transact(transaction(), {
      tracer: {
        enter: (frame) => heard.push(frame),
        exit: (frame) => heard.push(frame),
      },
    });
    expect(heard).toMatchObject([
      { kind: "CALL", depth: 0, from: sender, to: contract },
      { kind: "CALL", depth: 1, from: contract, to: address("beef"), value: 7n },
      { depth: 1, gasUsed: 13n, error: "execution reverted" },
      { depth: 0, gasUsed: result.gasUsed - 21_000n },
    ]);
    machine.call(message(), {
      tracer: {
        step: (step) => {
          gas = step.gas;
          if (step.opcode === 1) expect([step.stackSize, step.stack(0), step.stack(1)]).toEqual([2, 2n, 1n]);
        },
      },
    });
    expect(gas).toBeGreaterThan(0n);
  });
});

describe("a custom precompile", () => {
  const mint: HostPrecompile = ({ caller, value, state }) => {
    state.setBalance(caller, (state.account(caller)?.balance ?? 0n) + 1000n);
    state.log({ address: caller, topics: [toWord(value)], data: Uint8Array.of(1, 2, 3) });
    return { gasUsed: 100n, output: Uint8Array.of(42) };
  };
  const hostPrecompiles = new Map([["7b7c".padStart(40, "0"), mint]]);

  it("changes the state and logs", () => {
    const { machine } = machineWith({}, { hostPrecompiles });
    const { output, logs, gasUsed } = machine.transact(transaction({ to: address("7b7c"), value: 9n }));
    expect({ output, gasUsed }).toEqual({ output: Uint8Array.of(42), gasUsed: 21_100n });
    expect(logs).toEqual([{ address: sender, topics: [toWord(9)], data: Uint8Array.of(1, 2, 3) }]);
    expect(machine.account(sender)?.balance).toBe(wealth - 21_100n * 12n - 9n + 1000n);
  });

  it("has no effect if its caller reverts, or in a static call", () => {
    const call = "5f5f5f5f5f617b7c5af1";
    const look = "5f5f5f5f617b7c5afa";
    const { machine } = machineWith({ c0de: `${call}5f5ffd`, beef: `${look}${returnWord}` }, { hostPrecompiles });
    expect(machine.transact(transaction())).toMatchObject({ status: 0, logs: [] });
    expect(machine.account(contract)?.balance).toBe(wealth);
    expect(toInteger(machine.transact(transaction({ nonce: 2n, to: address("beef") })).output)).toBe(0n);
    expect(machine.account(address("beef"))?.balance).toBe(wealth);
  });
});

it("a new block discards the last block's changes, but keeps the code cache", () => {
  const { machine } = machineWith({ c0de: counter });
  machine.transact(transaction());
  const state = new MemoryState({ ...accounts({ c0de: counter, "5e": "" }) });
  let read = 0;
  state.code = () => {
    read++;
    return fromHex(`0x${counter}`);
  };
  machine.begin(block, rulesAt("cancun"), state);
  expect(machine.changes().accounts).toEqual([]);
  expect(machine.transact(transaction()).status).toBe(1);
  expect(read).toBe(0);
});

it("a contract that expands memory to 1 GiB runs out of gas, whatever its gas limit", () => {
  const { machine } = machineWith({ c0de: "5f634000000052" });
  expect(machine.call(message({ gasLimit: 1n << 60n })).error).toBe("out of gas");
  expect(machine.call(message({ to: address("70") })).status).toBe(1);
});
