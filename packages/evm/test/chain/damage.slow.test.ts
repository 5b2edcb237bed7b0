import { closeSync, cpSync, openSync, readFileSync, rmSync, truncateSync, writeSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { damageIn, unpaced } from "@coracle/base/integrity";
import { until } from "@coracle/testing";
import { open } from "lmdb";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { Block } from "../../src/block/block.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { openCopy } from "../../src/chain/copy.ts";
import { writeCopy } from "../../src/chain/copy-file.ts";
import { checkChainFiles } from "../../src/chain/files.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { BLOCK_TABLES, ChainStore } from "../../src/chain/store.ts";
import { verifyCopy } from "../../src/chain/verify-copy.ts";
import { keccak256 } from "../../src/crypto/keccak.ts";
import { DevelopmentNode } from "../../src/dev/node.ts";
import { WriteQueue } from "../../src/lmdb/write-queue.ts";
import { openDisk, STATE_TABLES } from "../../src/state/disk.ts";
import { accountKey, hashedHex } from "../../src/state/rows.ts";
import { openStateStore } from "../../src/state/store.ts";
import { verifyHistory } from "../../src/state/verify.ts";
import { snapshotVerifier } from "../../src/state/verify-snapshot.ts";
import { accounts, folder, mineTransfers, genesis as plain, testFolder, transfer } from "./support.ts";

const word = (n) => `0x${n.toString(16).padStart(64, "0")}`;
const [PAYEE, CONTRACT] = [0xa1, 0xa2].map((byte) => new Uint8Array(20).fill(byte));
const CODE = fromHex("0x60016002600360046005600600");
const [FIRST_BALANCE, BALANCE] = ["0x0102030405060708", "0x020406080a0c0e10"].map((hex) => fromHex(hex));
const storage = Object.fromEntries(Array.from({ length: 60 }, (_, n) => [word(n), word(n + 1)]));
const genesis = {
  ...plain,
  alloc: { ...plain.alloc, [toHex(CONTRACT)]: { balance: "0x0", code: toHex(CODE), storage } },
};
const payment = (nonce) => transfer(accounts[0], nonce, { to: PAYEE, value: BigInt(toHex(FIRST_BALANCE)) });
const options = { genesis, isTemporary: true, history: Number.POSITIVE_INFINITY };

const intact = folder();
let thirdBlock: Block;
beforeAll(async () => {
  const node = new ChainNode(await openChain({ ...options, dir: intact.path }));
  for (const nonce of [0, 1, 2]) {
    node.submit(payment(nonce).encoded);
    if (nonce < 2) node.mine({});
  }
  thirdBlock = node.build({}).block;
  await node.chain.close();
});
afterAll(intact.remove);

function copyOfIntact() {
  const dir = testFolder();
  cpSync(intact.path, dir, { recursive: true });
  return dir;
}

async function opened(dir, more = {}) {
  const chain = await openChain({ ...options, dir, ...more });
  onTestFinished(() => chain.close());
  return chain;
}

/** Flips the last bit of each occurrence, in place. Returns the file. */
function flip(dir, name, bytes) {
  const file = join(dir, name, "data.mdb");
  const [content, descriptor] = [readFileSync(file), openSync(file, "r+")];
  expect(content.includes(bytes)).toBe(true);
  for (let at = content.indexOf(bytes); at >= 0; at = content.indexOf(bytes, at + 1))
    writeSync(descriptor, Buffer.of(bytes.at(-1) ^ 1), 0, 1, at + bytes.length - 1);
  closeSync(descriptor);
  return file;
}

const damagedFileOf = (action) =>
  Promise.resolve()
    .then(action)
    .then(
      () => "none",
      (error) => damageIn(error)?.file ?? error,
    );
const keyOf = (kind, ...parts) => Buffer.concat([Buffer.from(kind), ...parts.map(keccak256)]);
const firstHash = (chain) => chain.reader.hashAt(1n);

const DAMAGES = [
  ["a balance", "state", BALANCE, (chain) => chain.state.account(PAYEE)],
  ["an account's key", "state", keyOf("a", PAYEE), (chain) => chain.state.account(PAYEE)],
  [
    "a slot's key",
    "state",
    keyOf("s", CONTRACT, fromHex(word(7))),
    (chain) => chain.state.storage(CONTRACT, fromHex(word(7))),
  ],
  ["code", "state", CODE, (chain) => chain.state.code(keccak256(CODE))],
  ["an earlier balance", "state", FIRST_BALANCE, (chain) => chain.reader.state(firstHash(chain)).account(PAYEE)],
  ["a transaction", "blocks", payment(0).encoded, (chain) => chain.reader.block(firstHash(chain))],
  ["a sender", "blocks", accounts[0].address, (chain) => chain.reader.block(firstHash(chain))],
  ["a key of the transaction index", "blocks", payment(0).hash, (chain) => chain.reader.position(payment(0).hash)],
];

it.each(DAMAGES)(
  "a flipped bit in %s is found by a read, a scrub and a start, and reported once",
  async (_, name, bytes, read) => {
    const [dir, reported] = [copyOfIntact(), []];
    const chain = await openChain({ ...options, dir, onDamage: ({ file }) => reported.push(file) });
    const file = flip(dir, name, bytes);
    expect(await damagedFileOf(() => read(chain))).toBe(file);
    expect(await damagedFileOf(() => chain.scrub(unpaced))).toBe(file);
    await chain.close();
    expect(await damagedFileOf(() => opened(dir))).toBe(file);
    expect(reported).toEqual([file]);
  },
);

it("damage makes neither a block nor a transaction invalid", async () => {
  const dir = copyOfIntact();
  flip(dir, "state", BALANCE);
  const node = new ChainNode(await opened(dir, { ignoresDamage: true }));
  node.submit(payment(2).encoded);
  for (const action of [() => node.chain.check(thirdBlock), () => node.build({})])
    expect(action).toThrow(expect.objectContaining({ code: "damaged" }));
  expect(node.pool.size.all).toBe(1);
});

it("the owner learns of damage that another thread meets", async () => {
  const [dir, reported] = [copyOfIntact(), []];
  await opened(dir, { onDamage: ({ file }) => reported.push(file) });
  const file = flip(dir, "state", BALANCE);
  expect(await damagedFileOf(() => writeCopy({ dir, file: join(dir, "copy") }))).toBe(file);
  await until(() => reported.includes(file));
});

it("a wrong row with a right checksum fails a scrub and a copy", async () => {
  const dir = copyOfIntact();
  const disk = openDisk({ dir: join(dir, "state"), isTemporary: true });
  disk.transact(({ put, get }) => put(accountKey(hashedHex(PAYEE)), get(accountKey(hashedHex(accounts[2].address)))));
  await disk.close();
  const [chain, copy] = [await opened(dir), openCopy(dir)];
  await expect(chain.scrub(unpaced)).rejects.toThrow("the state does not match its root");
  expect(() => [...copy.items()]).toThrow("the state does not match its root");
  await copy.close();
});

it.each([
  ["state", "cut", (file) => truncateSync(file, 12_288)],
  ["blocks", "cut", (file) => truncateSync(file, 100)],
  ["blocks", "deleted", (file) => rmSync(file)],
])("a file in %s that is %s is named instead of mapped", async (name, _, damage) => {
  const dir = copyOfIntact();
  const file = join(dir, name, "data.mdb");
  await checkChainFiles(dir);
  damage(file);
  expect(await damagedFileOf(() => checkChainFiles(dir))).toBe(file);
  expect(await damagedFileOf(() => opened(dir))).toBe(file);
});

it.each([false, true])("a scrub passes while blocks are added, undone and pruned (queue: %s)", async (hasQueue) => {
  const queue = hasQueue ? new WriteQueue() : undefined;
  const chain = await opened(copyOfIntact(), { queue, history: 3, keepFrom: (head) => head - 4n });
  await chain.scrub(async () => {
    await chain.settled();
    mineTransfers(chain, 2);
    chain.rewind(chain.positionAt(chain.head.number - 1n));
  });
  expect(chain.head.number).toBeGreaterThan(10n);
});

it("verifyCopy accepts a whole copy, and refuses a changed, a cut and a foreign one", async () => {
  const copy = openCopy(intact.path);
  const bytes = Buffer.concat([...copy.items()]);
  await copy.close();
  const verify = (bytes, of = genesis) => verifyCopy(Readable.from([bytes]), of);
  expect((await verify(bytes)).number).toBe(2n);
  await expect(verify(bytes.subarray(0, -1))).rejects.toThrow("cut off");
  await expect(verify(bytes, plain)).rejects.toMatchObject({ code: "invalid-genesis" });
  bytes[bytes.indexOf(BALANCE)] ^= 4;
  await expect(verify(bytes)).rejects.toMatchObject({ code: "malformed" });
});

it.each([1, 300, 2000])("a snapshot in chunks of %i bytes is verified from the tries' right edges", async (size) => {
  const states = openStateStore({ dir: join(intact.path, "state"), readOnly: true });
  const verifier = snapshotVerifier(states.head.root, states.head.block);
  for (const chunk of states.snapshot(undefined, size)) verifier.add(chunk);
  await states.close();
  expect(verifier.isComplete).toBe(true);
});

describe("files without checksums", () => {
  async function released(original = intact.path) {
    const dir = testFolder();
    const binary = { encoding: "binary", keyEncoding: "binary", noSync: true };
    for (const [file, tables] of Object.entries({ blocks: BLOCK_TABLES, state: STATE_TABLES })) {
      const [from, to] = [original, dir].map((parent) => open({ path: join(parent, file), ...binary }));
      for (const name of tables) {
        const [source, target] = [from, to].map((env) => env.openDB({ name, ...binary }));
        for (const { key, value } of source.getRange({ start: Buffer.of(0) }))
          target.putSync(key, value.subarray(0, -4));
      }
      await Promise.all([from.close(), to.close()]);
    }
    return dir;
  }

  it.each([1, 3, BLOCK_TABLES.length])("are migrated, also after a crash behind transaction %i", async (count) => {
    const dir = await released();
    const store = new ChainStore(join(dir, "blocks"), { isTemporary: true });
    let left = count;
    await expect(store.file.migrate(async () => --left || Promise.reject(new Error("crash")))).rejects.toThrow("crash");
    await store.close();
    const chain = await opened(dir);
    chain.import(thirdBlock);
    await chain.scrub(unpaced);
    flip(dir, "state", CODE);
    expect(() => chain.state.code(keccak256(CODE))).toThrow("wrong checksum");
  });

  it("can be copied as they are, and open with all their content", async () => {
    const dir = await released();
    const copy = openCopy(dir);
    expect((await verifyCopy(Readable.from(copy.items()))).number).toBe(2n);
    await copy.close();
    const [migrated, original] = [await opened(dir), await opened(copyOfIntact())];
    for (const [, , , read] of DAMAGES) expect(read(migrated)).toEqual(read(original));
  });

  it("may have senders that were impersonated", async () => {
    const dir = copyOfIntact();
    const chain = await openChain({ ...options, dir });
    const node = new ChainNode(chain);
    const development = new DevelopmentNode(node, { accounts: [] });
    development.impersonate(PAYEE);
    await development.service.signer.send({ ...payment(0), sender: PAYEE });
    development.stop();
    node.mine({});
    await chain.close();
    const { reader } = await opened(await released(dir));
    expect(toHex(reader.block(reader.hashAt(3n)).transactions[0].sender)).toBe(toHex(PAYEE));
  });

  it("have a history without an index verified with no search in vain", async () => {
    const dir = testFolder();
    const chain = await openChain({ ...options, dir, history: 1000 });
    const { reader } = await opened(copyOfIntact());
    for (const number of [1n, 2n]) chain.import(reader.block(reader.hashAt(number)));
    mineTransfers(chain, 20);
    await chain.close();
    const legacy = await released(dir);
    const disk = openDisk({ dir: join(legacy, "state") });
    const searches = vi.spyOn(disk, "undoRow").mock.results;
    await verifyHistory(disk, unpaced).finally(disk.close);
    expect(new Set(searches.map(({ value }) => value !== undefined))).toEqual(new Set([true]));
    const file = flip(legacy, "state", FIRST_BALANCE);
    expect(await damagedFileOf(() => opened(legacy))).toBe(file);
  });

  it.each(DAMAGES)("get none if %s is damaged already", async (_, name, bytes) => {
    const dir = await released();
    const file = flip(dir, name, bytes);
    expect(await damagedFileOf(() => opened(dir))).toBe(file);
    const store = new ChainStore(join(dir, "blocks"), { isReadOnly: true });
    expect(store.file.hasChecksums).toBe(false);
    await store.close();
  });
});
