import { join } from "node:path";
import { Random } from "@coracle/sim";
import { testSeed } from "@coracle/testing";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { toWord } from "../../src/bytes/integers.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { WitnessThread, witnessOf } from "../../src/chain/witness-thread.ts";
import { createdAddress } from "../../src/crypto/address.ts";
import { developmentGenesis } from "../../src/dev/genesis.ts";
import { createMachine } from "../../src/execute/create-machine.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { executeWitness } from "../../src/witness/execute.ts";
import { decodeWitness, encodeWitness } from "../../src/witness/witness.ts";
import { accounts, folder, transfer } from "../chain/support.ts";

const code = (hex) => Uint8Array.from(Buffer.from(hex.replaceAll(" ", ""), "hex"));
/** Creates a contract with this code of up to 32 bytes. */
const deploying = (runtime) => {
  const size = (runtime.length / 2).toString(16).padStart(2, "0");
  return code(`7f${runtime.padEnd(64, "0")} 5f52 60${size} 5f f3`);
};
const programs = {
  /** The first word of the data is a slot, the second its new value. */
  slots: "6020355f355500",
  /** Writes the hash of the block whose number is in the data. */
  hashes: "5f35405f5500",
  /** Writes a slot, then reverts. */
  reverts: "60015f555f5ffd",
  /** Writes the result of the precompile at address 2, which is SHA-256. */
  precompile: "60205f60205f60025afa505f515f5500",
  /** Destroys itself in favour of the caller. */
  ends: "33ff",
};

async function startChain(fork, kept = {}) {
  const dir = folder();
  const genesis = developmentGenesis({
    ...{ chainId: 7n, accounts, balance: 10n ** 20n, gasLimit: 30_000_000n, timestamp: 1_000n, fork },
  });
  const chain = await openChain({ dir: dir.path, genesis, isTemporary: true, ...kept });
  const node = new ChainNode(chain, { now: () => 1_000_000 });
  const [payer] = accounts;
  let nonce = 0;
  const send = (fields) => {
    node.submit(transfer(payer, nonce++, { gasLimit: 500_000n, ...fields }).encoded);
    return createdAddress(payer.address, BigInt(nonce - 1));
  };
  const mine = (withdrawals = []) => {
    const { block, receipts } = node.mine({ timestamp: chain.head.timestamp + 1n, withdrawals });
    return { number: block.header.number, statuses: receipts.map(({ status }) => status) };
  };
  const make = (first, last = first) => chain.witness({ first, last });
  // Share one machine, because creating one takes longer than a block.
  const machine = createMachine({ precompiles });
  const check = (witness, given = {}) =>
    toHex(executeWitness(witness, { forks: chain.forks, ...given }).last.stateRoot);
  const checkAgain = (witness) => check(witness, { machine });
  const rootAt = (number) => toHex(chain.reader.header(chain.reader.hashAt(number)).stateRoot);
  const close = async () => {
    await chain.close();
    dir.remove();
  };
  return { chain, genesis, dir: dir.path, send, mine, make, check, checkAgain, rootAt, close };
}

let rig: Awaited<ReturnType<typeof startChain>>;
const contracts = {};
beforeAll(async () => {
  rig = await startChain("prague");
  for (const [name, runtime] of Object.entries(programs))
    contracts[name] = rig.send({ to: undefined, value: name === "ends" ? 5n : 0n, data: deploying(runtime) });
  rig.mine();
  for (let slot = 0; slot < 14; slot++)
    rig.send({ to: contracts.slots, value: 0n, data: Buffer.concat([toWord(slot), toWord(9)]) });
  rig.mine();
});
afterAll(() => rig.close());

const setting = (slot, value) => ({
  to: contracts.slots,
  value: 0n,
  data: Buffer.concat([toWord(slot), toWord(value)]),
});

it.each([
  ["payments", () => [{ value: 3n }, { to: new Uint8Array(20).fill(77), value: 1n }]],
  ["a new contract", () => [{ to: undefined, value: 0n, data: deploying(programs.slots) }]],
  ["a slot that is set", () => [setting(100, 1)]],
  ["slot deletions that collapse trie branches", () => Array.from({ length: 13 }, (_, slot) => setting(slot, 0))],
  ["SELFDESTRUCT", () => [{ to: contracts.ends, value: 1n }]],
  ["SELFDESTRUCT in a constructor", () => [{ to: undefined, value: 4n, data: code("60015f55 33ff") }]],
  ["a precompile", () => [{ to: contracts.precompile, value: 0n }]],
  ["BLOCKHASH", () => [{ to: contracts.hashes, value: 0n, data: toWord(0) }]],
  ["a call that reverts", () => [{ to: contracts.reverts, value: 0n }], 0],
])("executes %s from the witness alone, and nothing in it can be left out or altered", async (_, sent, status = 1) => {
  for (const fields of sent()) rig.send(fields);
  const { number, statuses } = rig.mine([
    { index: 0n, validatorIndex: 1n, address: new Uint8Array(20).fill(Number(rig.chain.head.number)), amount: 3n },
  ]);
  expect(new Set(statuses)).toEqual(new Set([status]));
  const witness = decodeWitness(encodeWitness(rig.make(number)));
  expect(rig.check(witness)).toBe(rig.rootAt(number));
  const without = (part, index) => ({ ...witness, [part]: witness[part].toSpliced(index, 1) });
  const altered = (part, index) => {
    const bytes = Uint8Array.from(witness[part][index]);
    bytes[bytes.length - 1] ^= 1;
    return { ...witness, [part]: witness[part].with(index, bytes) };
  };
  for (const part of ["headers", "nodes"])
    for (const index of witness[part].keys()) {
      expect(() => rig.checkAgain(without(part, index)), `${part} ${index}`).toThrow(/witness|parent/);
      expect(() => rig.checkAgain(altered(part, index)), `${part} ${index} altered`).toThrow(/witness|parent/);
    }
  expect(() => rig.check(without("codes", 0))).toThrow("lacks the code");
  expect(() => rig.check(altered("codes", 0))).toThrow("lacks the code");
});

it.each(["prague", "shanghai"])("random blocks execute from their witness alone: %s", async (fork) => {
  const random = new Random(testSeed);
  const own = await startChain(fork);
  const [slots, ends] = [programs.slots, programs.ends].map((runtime) =>
    own.send({ to: undefined, value: 0n, data: deploying(runtime) }),
  );
  own.mine();
  const slotSet = () => ({
    to: slots,
    value: 0n,
    data: Buffer.concat([toWord(random.int(24)), toWord(random.int(3))]),
  });
  const kinds = [
    slotSet,
    slotSet,
    slotSet,
    () => ({ to: new Uint8Array(20).fill(random.int(40) + 50), value: BigInt(random.int(2)) }),
    () => ({ to: ends, value: 1n }),
    // Creates a contract that writes a slot, then destroys itself or remains.
    () => ({ to: undefined, value: 0n, data: code(`60015f55 ${random.chance(0.5) ? "33ff" : "00"}`) }),
  ];
  const machine = createMachine({ precompiles });
  for (let round = 0; round < Number(process.env.RACE_RUNS ?? 8); round++) {
    const first = own.chain.head.number + 1n;
    for (let block = random.int(4); block >= 0; block--) {
      for (let count = random.int(12); count > 0; count--) own.send(kinds[random.int(kinds.length)]());
      own.mine();
    }
    const last = own.chain.head.number;
    const witness = own.make(first, last);
    expect(own.check(witness, { machine }), `round ${round}`).toBe(own.rootAt(last));
    const missing = random.int(witness.nodes.length);
    const without = { ...witness, nodes: witness.nodes.toSpliced(missing, 1) };
    expect(() => own.check(without, { machine }), `round ${round}, node ${missing}`).toThrow("witness lacks");
  }
  await own.close();
});

it("a witness made on a worker thread covers a range of consecutive blocks", async () => {
  const { number: last } = rig.mine();
  const options = { dir: rig.dir, config: rig.genesis.config, first: 1n, last };
  const witness = decodeWitness(await witnessOf(options));
  expect(witness.blocks.length).toBe(Number(last));
  expect(rig.check(witness)).toBe(rig.rootAt(last));
  expect(() => rig.chain.witness({ first: 1n, last }, 1000)).toThrow("does not fit");
}, 60_000);

it("a witness thread stays after a busy block, sees later blocks, and ends when a call is aborted", async () => {
  const onWorker = vi.fn();
  process.on("worker", onWorker);
  const thread = new WitnessThread({ dir: rig.dir, config: rig.genesis.config });
  for (let round = 0; round < 2; round++) {
    for (let count = 0; count < 3; count++) rig.send({ data: new Uint8Array(100_000), gasLimit: 2_000_000n });
    const { number } = rig.mine();
    expect(rig.check(decodeWitness(await thread.make({ first: number, last: number })))).toBe(rig.rootAt(number));
  }
  process.off("worker", onWorker);
  expect(onWorker).toHaveBeenCalledOnce();
  const [worker] = onWorker.mock.calls[0]!;
  const aborting = new AbortController();
  vi.spyOn(worker, "postMessage").mockImplementation(() => aborting.abort("enough"));
  await expect(thread.make({ first: 1n, last: 1n }, aborting.signal)).rejects.toBe("enough");
  expect(worker.threadId).toBe(-1);
}, 60_000);

it("a witness thread ends after a lone small witness, and stays once small ones follow each other", async () => {
  const onWorker = vi.fn();
  process.on("worker", onWorker);
  const thread = new WitnessThread({ dir: rig.dir, config: rig.genesis.config });
  for (let round = 0; round < 3; round++) {
    const { number } = rig.mine();
    expect(rig.check(decodeWitness(await thread.make({ first: number, last: number })))).toBe(rig.rootAt(number));
  }
  process.off("worker", onWorker);
  await thread.stop();
  expect(onWorker).toHaveBeenCalledTimes(2);
}, 60_000);

it("a witness can be made for blocks whose state was pruned, by rebuilding that state", async () => {
  const old = await startChain("prague", { history: 2 });
  const rebuild = { dir: join(old.dir, "rebuilt"), genesis: old.genesis };
  for (let count = 0; count < 6; count++) {
    old.send({ value: 1n });
    old.mine();
  }
  const options = { dir: old.dir, config: old.genesis.config };
  expect(() => old.make(2n)).toThrow("No state is kept");
  // The second run continues from the state that the first one reached.
  for (const first of [2n, 3n]) {
    const witness = decodeWitness(await witnessOf({ ...options, rebuild, first, last: first + 1n }));
    expect(old.check(witness)).toBe(old.rootAt(first + 1n));
  }
  await old.close();
}, 60_000);
