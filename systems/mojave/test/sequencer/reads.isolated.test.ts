import { setImmediate as turn } from "node:timers/promises";
import { fromInteger } from "@coracle/evm";
import { expect, it, onTestFinished, vi } from "vitest";
import { calls } from "../../src/operator/calls.ts";
import { encodeMint, origins } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import type { RecordChange } from "../../src/records/records.ts";
import { openRecords } from "../../src/records/store.ts";
import { createMethods } from "../../src/sequencer/reads.ts";
import { tempDir } from "../support/temporary.ts";

const DEPOSIT = "d0".repeat(32);
const FROM_CHAIN = "the answer of the chain's thread";
const seal = (height: bigint): RecordChange => [recordNames.seal(height), Uint8Array.of(1)];
const CREDITED: RecordChange = [recordNames.nextMintNumber, fromInteger(1n)];

/** The files at block 1: a deposit waits for the next block, and the only withdrawal has no record. */
async function atFirstBlock() {
  const dir = tempDir(onTestFinished);
  const records = openRecords(dir, { isTemporary: true });
  onTestFinished(() => records.close());
  const write = (...changes: RecordChange[]) => {
    records.write(changes);
    return records.flush();
  };
  const mint = encodeMint({ origin: origins.bitcoin, to: new Uint8Array(20), gwei: 10n, source: DEPOSIT });
  await write(seal(1n), [recordNames.deposit(DEPOSIT), Uint8Array.of(0)], [recordNames.mint(0n), mint]);
  const files = { height: 1n };
  let { height } = files;
  const chain = {
    heads: () => ({}),
    header: () => ({ number: height }),
    state: () => ({ storage: () => fromInteger(1n) }),
    position: () => undefined,
  };
  const refresh = () => {
    height = files.height;
  };
  const methods = createMethods({ chain, refresh, extension: { call: () => FROM_CHAIN } } as never, dir);
  const ask = (id?: string) => methods.moj_getTransfers([id]);
  return { records, chain, files, write, ask };
}

it("moj_getTransfers is answered by the RPC thread from the current database files", async () => {
  const { files, write, ask } = await atFirstBlock();
  expect(ask(DEPOSIT)).toMatchObject([{ state: "waiting" }]);
  await write(seal(2n), CREDITED);
  files.height = 2n;
  expect(ask(DEPOSIT)).toMatchObject([{ state: "credited" }]);
  expect(() => ask()).toThrow(expect.objectContaining({ code: -32602 }));
});

it("moj_getTransfers waits for the chain's thread if a block is on disk without its bridge records", async () => {
  const { files, ask } = await atFirstBlock();
  files.height = 2n;
  expect(ask(DEPOSIT)).toBe(FROM_CHAIN);
});

it("moj_getTransfers does not report a deposit as minted before the RPC thread can read that block", async () => {
  const { write, ask } = await atFirstBlock();
  await write(seal(2n), CREDITED);
  expect(ask(DEPOSIT)).toBe(FROM_CHAIN);
});

it("moj_getTransfers leaves the search for a withdrawal that is not indexed yet to the chain's thread", async () => {
  const { ask } = await atFirstBlock();
  expect([ask("0"), ask("1")]).toEqual([FROM_CHAIN, []]);
});

it("the operator's `transfer` call answers only once the reported state is on disk", async () => {
  const { records, chain: reader } = await atFirstBlock();
  let finishWrite = () => {};
  const written = new Promise<void>((resolve) => (finishWrite = resolve));
  const sequencer = { records, node: { chain: { reader, settled: () => written } } };
  const hear = vi.fn();
  const answered = Promise.resolve(calls.transfer({ sequencer } as never, { id: DEPOSIT })).then(hear);
  await turn();
  expect(hear).not.toHaveBeenCalled();
  finishWrite();
  await answered;
  expect(hear.mock.lastCall).toMatchObject([[{ state: "waiting" }]]);
});
