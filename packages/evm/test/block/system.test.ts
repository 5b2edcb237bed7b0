import { describe, expect, it } from "vitest";
import { systemContracts } from "../../src/block/contracts.ts";
import { collectRequests, requestsHashOf, startBlock } from "../../src/block/system.ts";
import { concat } from "../../src/bytes/bytes.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { toWord } from "../../src/bytes/integers.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";

const word = (digit) => fromHex(`0x${digit.repeat(64)}`);

/**
 * A machine that records each call with its input, and returns `output`. Every address has a contract, except for
 * `missing`.
 */
function machineThat(output = {}, missing?: Uint8Array) {
  const calls: string[][] = [];
  const systemCall = (to, data) => {
    calls.push([toHex(to), toHex(data)]);
    return output[toHex(to)] ?? { status: 1, output: new Uint8Array(0) };
  };
  const account = (address) => (address === missing ? undefined : { codeHash: word("c") });
  return { calls, machine: { systemCall, account } };
}

describe("system calls", () => {
  it("pass the parent hash and the beacon root to their contracts, once their forks are active", () => {
    const header = { parentHash: word("a"), parentBeaconBlockRoot: word("b") };
    const callsOf = (fork) => {
      const { calls, machine } = machineThat();
      startBlock(machine as never, header as never, ForkSchedule.all(1n, fork).rules(1n, 1n));
      return calls;
    };
    const beacon = [toHex(systemContracts.beaconRoots), toHex(word("b"))];
    expect(callsOf("shanghai")).toEqual([]);
    expect(callsOf("cancun")).toEqual([beacon]);
    expect(callsOf("prague")).toEqual([beacon, [toHex(systemContracts.history), toHex(word("a"))]]);
  });

  it("collect requests by type, without empty ones", () => {
    const { machine } = machineThat({
      [toHex(systemContracts.consolidationRequests)]: { status: 1, output: Uint8Array.of(7) },
    });
    expect(collectRequests(machine as never, [], undefined).map(toHex)).toEqual(["0x0207"]);
    // The SHA-256 of nothing, as in every block without requests.
    expect(toHex(requestsHashOf([]))).toBe("0xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    const failing = machineThat({ [toHex(systemContracts.withdrawalRequests)]: { status: 0, output: word("0") } });
    expect(() => collectRequests(failing.machine as never, [], undefined)).toThrow("failed");
    const { machine: without } = machineThat({}, systemContracts.withdrawalRequests);
    expect(() => collectRequests(without as never, [], undefined)).toThrow("is missing");
  });

  it("read deposits out of the contract's logs", () => {
    const contract = fromHex(`0x${"12".repeat(20)}`);
    const topics = [fromHex("0x649bbc62d0e31342afea4e5cd82d4049e7e1ee912fc0889aa790803be39038c5")];
    const part = (length, value) =>
      concat(toWord(length), new Uint8Array(length).fill(value), new Uint8Array(-length & 31));
    const lengths = [48, 32, 8, 96, 8];
    const data = concat(...[160, 256, 320, 384, 512].map(toWord), ...lengths.map((length, i) => part(length, i + 1)));
    const { machine } = machineThat();
    const [request, ...others] = collectRequests(machine as never, [{ address: contract, topics, data }], contract);
    const expected = lengths.flatMap((length, i) => Array(length).fill(i + 1));
    expect([[...request!], others]).toEqual([[0, ...expected], []]);
    const short = { address: contract, topics, data: data.subarray(1) };
    expect(() => collectRequests(machine as never, [short], contract)).toThrow("another form");
  });
});
