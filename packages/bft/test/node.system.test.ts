/** Runs real nodes on loopback, with real disks and keys. */

import { existsSync, readFileSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { damageIn, unpaced } from "@coracle/base/integrity";
import { memoryTmpdir, poll, tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { BlockStore } from "../src/driver/block-store.ts";
import { Peers } from "../src/driver/peers.ts";
import { StatusFilter } from "../src/driver/status-filter.ts";
import { type Application, type Bft, type BftOptions, createKey, nodeIdOf, openBft } from "../src/index.ts";

const secretOf = (n: number) => Buffer.alloc(32, n);
const ids = [1, 2, 3, 4];
const validatorKeys = ids.map((n) => createKey(secretOf(n)));
const nodeKeys = ids.map((n) => createKey(secretOf(n + 100)));
const genesis = { chainId: "test", validators: validatorKeys.map(({ publicKey }) => ({ publicKey, power: 10 })) };
const alone = {
  genesis: { chainId: "alone", validators: [{ publicKey: validatorKeys[0]?.publicKey as string, power: 1 }] },
};
/** Each validator that is down costs these timeouts. If they prove too short, later rounds have longer ones. */
const timing = { proposeMs: 100, voteMs: 50, pauseMs: 5, tickMs: 30 };

/** Records what the node tells it. It outlives its node. */
class Ledger implements Application {
  readonly blocks: string[] = [];
  readonly heights: bigint[] = [];
  readonly extensions: string[][] = [];
  voters: readonly { readonly publicKey: string; readonly power: number }[] = [];

  async prepareProposal({ height }: { height: bigint }) {
    return Buffer.from(`block ${height}`);
  }
  async processProposal() {
    return { accept: true };
  }
  async extendVote(height: bigint) {
    return Buffer.from(`at ${height}`);
  }
  async verifyVoteExtension(extension: Uint8Array) {
    return Buffer.from(extension).toString().startsWith("at ");
  }
  async commit(payload: Uint8Array, { height, extensions, voters }) {
    this.voters = voters;
    this.heights.push(height);
    this.extensions.push(extensions.map(({ data }) => Buffer.from(data).toString()));
    this.blocks[Number(height) - 1] = Buffer.from(payload).toString();
    return { appHash: Buffer.from(String(height)) };
  }
}

const dir = tempDir(beforeEach, afterEach, memoryTmpdir());
const open = new Set<Bft>();

afterEach(async () => {
  await Promise.all([...open].map((node) => node.stop()));
  open.clear();
});

/** The addresses of the first `count` nodes are known once they listen, so each node dials those before it. */
async function start(n: number, peers: readonly string[], options: Partial<BftOptions> = {}) {
  const application = new Ledger();
  const node = await openBft({
    dir: join(dir, String(n)),
    genesis,
    application,
    nodeKey: nodeKeys[n] as never,
    validatorKey: validatorKeys[n],
    listen: { host: "127.0.0.1", port: 0 },
    peers,
    timing,
    ...options,
  });
  open.add(node);
  await node.start();
  const address = `${nodeIdOf(nodeKeys[n]?.publicKey as string)}@127.0.0.1:${node.port}`;
  return { node, application: (options.application ?? application) as Ledger, address };
}

const addressesOf = (nodes: readonly { address: string }[]) => nodes.map(({ address }) => address);

async function startAll(count: number) {
  const nodes: Awaited<ReturnType<typeof start>>[] = [];
  for (let n = 0; n < count; n++) nodes.push(await start(n, addressesOf(nodes)));
  return nodes;
}

const reach = (node: Bft, height: number) =>
  expect.poll(() => node.status().height, { interval: 5 }).toBeGreaterThanOrEqual(height);

it("passes a broadcast to the applications of peers, also by the deprecated names `tell` and `told`", async () => {
  const received = new Set<string>();
  const receiver = (name: string) =>
    Object.assign(new Ledger(), { [name]: (data: Uint8Array) => received.add(`${name} ${Buffer.from(data)}`) });
  const first = await start(0, [], { application: receiver("onBroadcast") });
  const second = await start(1, [first.address], { application: receiver("told") });
  // A broadcast is lost until the nodes are connected.
  const exchange = () => {
    first.node.broadcast(Buffer.from("new"));
    second.node.tell(Buffer.from("old"));
    return [...received].sort();
  };
  await expect.poll(exchange).toEqual(["onBroadcast old", "told new"]);
});

it("a broadcast needs a relay as long as a peer has no connection to its sender", async () => {
  let needsRelay: boolean | undefined;
  const onBroadcast = (_: Uint8Array, context) => ({ needsRelay } = context);
  const middle = await start(0, [], { application: Object.assign(new Ledger(), { onBroadcast }) });
  const sender = await start(1, [middle.address]);
  const broadcast = () => {
    sender.node.broadcast(Buffer.from("data"));
    return needsRelay;
  };
  const meshed = await start(2, addressesOf([middle, sender]));
  await expect.poll(() => middle.node.status().peers.length).toBe(2);
  needsRelay = undefined;
  await expect.poll(broadcast).toBe(false);
  await meshed.node.stop();
  await start(2, [middle.address]);
  await expect.poll(broadcast).toBe(true);
});

describe("four validators", () => {
  it("stop sending statuses during a pause, but a validator that restarts then may sign before it ends", async () => {
    const options = { timing: { ...timing, pauseMs: 3_600_000 } };
    using isNeeded = vi.spyOn(StatusFilter.prototype, "isNeeded");
    const nodes: Awaited<ReturnType<typeof start>>[] = [];
    // A validator that finishes syncing after a block skips the pause, so no block is accepted before all may sign.
    using _ = vi.spyOn(Ledger.prototype, "processProposal").mockImplementation(async () => ({
      accept: nodes.filter(({ node }) => node.status().maySign).length === 4,
    }));
    for (let n = 0; n < 4; n++) nodes.push(await start(n, addressesOf(nodes), options));
    for (const { node } of nodes) await reach(node, 1);
    // In two ticks, each of four nodes decides twice for each of three peers.
    const lastDecisions = () => isNeeded.mock.results.slice(-24).map(({ value }) => value);
    await expect.poll(lastDecisions).toEqual(Array(24).fill(false));

    await nodes[3].node.stop();
    const back = await start(3, addressesOf(nodes.slice(0, 3)), options);
    await expect.poll(() => back.node.status().maySign).toBe(true);
    expect(back.node.status().height).toBe(1);
  });

  it("agree on blocks, continue with one stopped, and resume after a second one restarts", async () => {
    const nodes = await startAll(4);
    for (const { node } of nodes) await reach(node, 3);
    const [first, second, third, fourth] = nodes;
    expect(new Set(nodes.map(({ application }) => application.blocks.slice(0, 3).join())).size).toBe(1);
    expect(first.application.extensions[2]?.length).toBeGreaterThanOrEqual(3);
    expect(first.application.extensions[2]?.[0]).toBe("at 2");
    expect(first.application.voters.map(({ power }) => power)).toEqual([10, 10, 10, 10]);

    await fourth.node.stop();
    await reach(first.node, first.node.status().height + 2);
    await third.node.stop();
    const halted = Math.max(...[first, second].map(({ node }) => node.status().height));
    const back = await start(2, addressesOf([first, second]));
    await reach(back.node, halted + 3);
    await reach(first.node, halted + 3);
    expect(first.node.status().height).toBeLessThan(halted + 1000);
    // Only the last block was applied again, followed by the new ones.
    expect(back.application.heights[0]).toBeGreaterThan(1n);
  });

  it("let a validator that was down catch up, and a non-voting node follow", async () => {
    const nodes = await startAll(3);
    await reach(nodes[0]?.node as Bft, 12);
    const follower = await start(3, addressesOf(nodes), { validatorKey: undefined });
    await reach(follower.node, 14);
    expect(follower.application.blocks.slice(0, 12)).toEqual(nodes[0]?.application.blocks.slice(0, 12));
    const proven = await follower.node.block(5);
    expect(proven?.commit.signatures.length).toBeGreaterThanOrEqual(3);
  });
});

describe("a node that joins late", () => {
  /** Its state is the list of blocks. */
  class Archive extends Ledger {
    readonly snapshots = {
      latest: async () => {
        const height = this.heights.at(-1) ?? 0n;
        const state = Buffer.from(JSON.stringify(this.blocks));
        // A snapshot can only be checked once the next block is decided.
        await expect.poll(() => this.heights.at(-1)).toBeGreaterThan(height + 1n);
        async function* chunks() {
          for (let at = 0; at < state.length; at += 10) yield state.subarray(at, at + 10);
        }
        return { height, chunks: chunks() };
      },
      restore: async (height: bigint, chunks: AsyncIterable<Uint8Array>) => {
        const parts: Uint8Array[] = [];
        for await (const chunk of chunks) parts.push(chunk);
        this.blocks.splice(0, Infinity, ...JSON.parse(Buffer.concat(parts).toString()));
        this.isRestored = true;
        return Buffer.from(this.isForged ? "another" : String(height));
      },
    };
    isForged = false;
    isRestored = false;
  }
  const join1 = (address: string, application: Archive, stateSync: BftOptions["stateSync"]) =>
    start(1, [address], { ...alone, validatorKey: undefined, application, stateSync });

  it("state-syncs from a snapshot that the validators' signatures confirm", async () => {
    const source = await start(0, [], { ...alone, application: new Archive() });
    await reach(source.node, 5);
    const anchor = await source.node.block(3);
    const hash = (await source.node.block(4))?.block.header.previous as string;
    expect(anchor?.commit.hash).toBe(hash);
    const joined = await join1(source.address, new Archive(), { trust: { height: 3, hash } });
    await reach(joined.node, 10);
    expect(Number(joined.application.heights[0])).toBeGreaterThan(5);
    expect(joined.application.blocks.slice(0, 10)).toEqual(source.application.blocks.slice(0, 10));
    expect(await joined.node.block(2)).toBeUndefined();
  });

  it("refuses a snapshot with a wrong trusted hash or forged state, and does not run on partial state", async () => {
    const source = await start(0, [], { ...alone, application: new Archive() });
    await reach(source.node, 3);
    // `patienceMs` is the deprecated name of `timeoutMs`.
    const stranger = { trust: { height: 2, hash: "00" }, patienceMs: 500 };
    const follower = await join1(source.address, new Archive(), stranger);
    await reach(follower.node, 3);
    expect(follower.application.heights[0]).toBe(1n);
    await follower.node.stop();
    await rm(join(dir, "1"), { recursive: true });

    const application = new Archive();
    application.isForged = true;
    // A node that reaches no peer in time begins at the first block instead. It is then removed, and tried again.
    const attempt = () =>
      join1(source.address, application, { timeoutMs: 300 }).then(
        ({ node }) => node.stop().then(() => rm(join(dir, "1"), { recursive: true })),
        (error: unknown) => error,
      );
    expect(await poll(attempt, () => application.isRestored)).toMatchObject({ code: "failed" });
    await expect(join1(source.address, application, undefined)).rejects.toMatchObject({ code: "failed" });
  });
});

describe("a single validator", () => {
  it("continues after a restart, and replays the last block to the application", async () => {
    const before = await start(0, [], alone);
    await reach(before.node, 3);
    await before.node.stop();
    // The status lacks a block that was being committed while the node stopped.
    const height = Number(before.application.heights.at(-1));
    const after = await start(0, [], alone);
    await reach(after.node, height + 2);
    expect(after.application.heights.slice(0, 2)).toEqual([BigInt(height), BigInt(height) + 1n]);
  });

  it("sends a proposal or a vote only once the last-signed state on the disk has reached it", async () => {
    const file = join(dir, "0", "priv_validator_state.json");
    const steps = { proposal: 1, prevote: 2, precommit: 3 };
    const sent: { type: string; isStored: boolean }[] = [];
    using send = vi.spyOn(Peers.prototype, "send");
    send.mockImplementation((_, message) => {
      if (message.type !== "proposal" && message.type !== "vote") return true;
      const { type, height, round } =
        message.type === "vote" ? message.vote : { ...message.proposal, type: message.type };
      const stored = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : { height: 0 };
      const lead = Number(stored.height) - height || stored.round - round || stored.step - steps[type];
      sent.push({ type, isStored: lead >= 0 });
      return true;
    });
    await reach((await start(0, [], alone)).node, 1);
    expect(new Set(sent.map(({ type }) => type))).toEqual(new Set(Object.keys(steps)));
    expect(sent.filter(({ isStored }) => !isStored)).toEqual([]);
  });

  it("gives the application a block only once the disk has it", async () => {
    const events: string[] = [];
    const { append } = BlockStore.prototype;
    using stored = vi.spyOn(BlockStore.prototype, "append");
    stored.mockImplementation(async function (this: BlockStore, block) {
      await append.call(this, block);
      events.push(`stored ${block.commit.height}`);
    });
    const application = new Ledger();
    application.commit = async (_, { height }) => {
      events.push(`applied ${height}`);
      return { appHash: Buffer.from(String(height)) };
    };
    await reach((await start(0, [], { ...alone, application })).node, 2);
    expect(events.slice(0, 4)).toEqual(["stored 1", "applied 1", "stored 2", "applied 2"]);
  });

  it("does not sign with a lost or outdated last-signed state until the operator allows it", async () => {
    const file = join(dir, "0", "priv_validator_state.json");
    await mkdir(join(dir, "0"));
    await writeFile(file, '{"height":"0","round":0,"step":0}');
    const before = await start(0, [], alone);
    await reach(before.node, 1);
    await before.node.stop();
    const { height } = before.node.status();
    const old = JSON.parse(await readFile(file, "utf8"));
    expect(Number(old.height)).toBeGreaterThanOrEqual(height);
    await writeFile(file, JSON.stringify({ height: "0", round: 0, step: 0 }));

    const warnings: string[] = [];
    const logger = { info: () => {}, warn: (_: object, message: string) => warnings.push(message) };
    const after = await start(0, [], { ...alone, logger });
    await expect.poll(() => warnings.join()).toMatch(/does not sign/);
    // The node may have decided one more block while it stopped.
    const found = after.node.status();
    expect([height, height + 1]).toContain(found.height);
    expect(found.maySign).toBe(false);
    after.node.allowSigning();
    await reach(after.node, found.height + 2);
  });

  it.each([
    ["a changed lock", (state) => ({ ...state, locked: { ...state.locked, round: 7 } })],
    ["a lower height, in a file without a checksum", (state) => ({ ...state, checksum: undefined, height: "1" })],
  ])("names a sign state with %s, at a scrub and at a start", async (_, damage) => {
    const file = join(dir, "0", "priv_validator_state.json");
    const { node } = await start(0, [], { ...alone, halt: { height: 3 } });
    await reach(node, 3);
    await node.scrub(unpaced);
    await writeFile(file, JSON.stringify(damage(JSON.parse(await readFile(file, "utf8")))));
    expect(await node.scrub(unpaced).catch(damageIn)).toMatchObject({ file });
    await node.stop();
    expect(await start(0, [], alone).catch(damageIn)).toMatchObject({ file });
  });

  it("makes a follower stop whose application computes another hash", async () => {
    const application = Object.assign(new Ledger(), { commit: async () => ({ appHash: Buffer.of(0xff) }) });
    const { node } = await start(1, [(await start(0, [], alone)).address], { ...alone, application });
    expect((await node.ended)?.message).toContain("application hash is ff, but the validators have committed 31");
  });

  it("stops, and says why, when the application fails", async () => {
    const application = new Ledger();
    application.commit = async () => {
      throw new RangeError("the disk is gone");
    };
    const { node } = await start(0, [], { ...alone, application });
    await expect.poll(() => node.status().error?.message).toMatch(/failed at height 1.*the disk is gone/);
  });
});

it("openBft refuses a folder in use, an invalid peer address, and an unknown option", async () => {
  await start(0, []);
  await expect(start(0, [])).rejects.toMatchObject({ code: "locked" });
  await expect(start(1, ["somewhere:26656"])).rejects.toMatchObject({ code: "invalid" });
  await expect(start(1, [], { limits: { maxPayloadBytes: 1 << 30 } })).rejects.toMatchObject({ code: "invalid" });
  await expect(start(1, [], { timing: { pauseMS: 1 } as never })).rejects.toMatchObject({ code: "invalid" });
});
