import { join } from "node:path";
import { type Chain, decodeBlock, encodeBlock, hashHeader, openChain, randomAccounts } from "@coracle/evm";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { SealedBlock } from "../../src/feed/protocol.ts";
import { sealBlock } from "../../src/leader/seal.ts";
import { SealedChain } from "../../src/node/blocks.ts";
import { recordNames } from "../../src/records/names.ts";
import { memoryRecords } from "../support/records.ts";
import { type TestSource, testGenesis, testSource } from "../support/source.ts";
import { tempDir } from "../support/temporary.ts";

const dir = tempDir();
const [sequencers, stranger] = randomAccounts(2);
const records = memoryRecords();
let source: TestSource;
/** Other blocks that are signed with the same sequencers' key. */
let fork: TestSource;
let chain: Chain;
let blocks: SealedChain;

const blockAt = ({ chain: { reader }, records }: TestSource, height: bigint): SealedBlock => ({
  block: encodeBlock(reader.block(reader.hashAt(height)!)!),
  seal: records.get(recordNames.seal(height))!,
});

/** Changes fields of a block's header, and signs it again. */
function changed({ block: encoded }: SealedBlock, fields: object, by = sequencers!): SealedBlock {
  const block = decodeBlock(encoded);
  const header = { ...block.header, ...fields };
  return { block: encodeBlock({ ...block, header }), seal: sealBlock(hashHeader(header), 1729n, by.privateKey) };
}

beforeAll(async () => {
  const { privateKey: key } = sequencers!;
  source = await testSource({ dir: join(dir, "source"), key });
  fork = await testSource({ dir: join(dir, "fork"), key, now: () => 1e12 });
  source.lead(5);
  source.mine(3);
  source.lead(4);
  source.mine(2);
  fork.mine(2);
  chain = await openChain({ dir: join(dir, "chain"), genesis: testGenesis, isTemporary: true });
  blocks = new SealedChain({ chain, records });
});

afterAll(() => Promise.all([source.close(), fork.close(), chain.close()]));

describe("a node", () => {
  it("adds signed blocks in order, once, and stores their signatures", () => {
    for (const height of [1n, 2n, 2n, 3n]) blocks.add(height, blockAt(source, height));
    expect([chain.head.number, blocks.next]).toEqual([3n, 4n]);
    expect(blocks.sealer).toEqual(sequencers!.address);
    expect(records.get(recordNames.seal(3n))).toEqual(source.records.get(recordNames.seal(3n)));
  });

  it("requests blocks again if their signatures were lost", () => {
    const known = blocks.sealer!;
    const lost = memoryRecords();
    lost.write([[recordNames.seal(1n), records.get(recordNames.seal(1n))]]);
    const again = new SealedChain({ chain, records: lost, sealer: known });
    expect(again.next).toBe(2n);
    for (const height of [2n, 3n]) again.add(height, blockAt(source, height));
    expect([again.next, lost.get(recordNames.seal(3n))]).toEqual([4n, records.get(recordNames.seal(3n))]);
  });

  it.each<[string, bigint, () => SealedBlock, RegExp]>([
    ["by another account", 4n, () => changed(blockAt(source, 4n), {}, stranger), /^Block 4 is signed by 0x/],
    ["without a signature", 4n, () => ({ ...blockAt(source, 4n), seal: new Uint8Array(65) }), /^Block 4 is not signed/],
    ["of an older epoch", 4n, () => blockAt(source, 4n), /epoch 4, and the chain is in epoch 5/],
    ["that contradicts the one it has", 2n, () => blockAt(fork, 2n), /^The sequencers have signed two blocks 2/],
    ["of another height", 4n, () => blockAt(source, 5n), /^Expected block 4, but received block 5/],
    [
      "that skips a height",
      5n,
      () => changed(blockAt(source, 5n), { extraData: Uint8Array.of(5) }),
      /^Block 5 is not valid/,
    ],
    [
      "with a wrong state root",
      4n,
      () => changed(blockAt(source, 4n), { stateRoot: new Uint8Array(32), extraData: Uint8Array.of(5) }),
      /^Block 4 is not valid/,
    ],
    ["that can't be decoded", 4n, () => ({ ...blockAt(source, 4n), block: Uint8Array.of(1) }), /^Block 4 is not/],
  ])("refuses a block %s", (_, height, offered, reason) => {
    expect(() => blocks.add(height, offered())).toThrow(
      expect.objectContaining({ code: "invalid", message: expect.stringMatching(reason) }),
    );
    expect([chain.head.number, blocks.next]).toEqual([3n, 4n]);
  });

  it("accepts a valid block after refusing invalid ones", () => {
    blocks.add(4n, changed(blockAt(source, 4n), { extraData: Uint8Array.of(5) }));
    expect(chain.head.number).toBe(4n);
  });
});
