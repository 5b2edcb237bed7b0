/** Runs validators in one process, with real connections over loopback. */
import { createReadStream, createWriteStream, mkdtempSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { finished } from "node:stream/promises";
import { nodeIdOf } from "@coracle/bft";
import { addressOfKey } from "@coracle/evm";
import { hex } from "@scure/base";
import { homeAt } from "../../src/home.ts";
import { keyFromSeed } from "../../src/keys/node-keys.ts";
import { restoreCopy, writeCopy } from "../../src/node/copies.ts";
import { openNode } from "../../src/node/open.ts";
import { ETHER, testGenesis } from "../genesis/fixtures.ts";

/** Long enough for a busy machine. */
export const SOON = { timeout: 150_000, interval: 50 };
const timing = { pauseMs: 50, tickMs: 20, proposeMs: 1000, voteMs: 300 };
const seedOf = (kind, index) => new Uint8Array(32).fill(kind * 16 + index + 1);

export const members = Array.from({ length: 5 }, (_, index) => {
  const secret = seedOf(3, index);
  const [nodeKey, validatorKey] = [keyFromSeed(seedOf(1, index)), keyFromSeed(seedOf(2, index))];
  return { index, nodeKey, validatorKey, secret, operator: addressOfKey(secret) };
});

/** Each member has 10 BTC; the first `count` are validators. */
export function genesisOf(count) {
  const validators = members.slice(0, count).map(({ operator, validatorKey }) => [operator, validatorKey.publicKey]);
  const accounts = members.map(({ operator }) => operator);
  return testGenesis(accounts, 10n * ETHER, validators);
}

export class Network {
  readonly running = [];
  genesis;
  /** Each member has its own folder in here. */
  readonly dir = mkdtempSync(join(tmpdir(), "mezo-chain-"));

  constructor(genesis) {
    this.genesis = genesis;
  }

  /**
   * Starts a member, which connects to those that are running. If it has run before, it continues with the data on its
   * disk.
   */
  async start({ index, nodeKey, validatorKey }, options = {}) {
    const opened = await openNode({
      dir: join(this.dir, String(index), "data"),
      signStateFile: join(this.dir, String(index), "data", "priv_validator_state.json"),
      genesis: this.genesis,
      nodeKey,
      validatorKey,
      listen: { host: "127.0.0.1", port: 0 },
      peers: this.running.map(({ id, bft }) => `${id}@127.0.0.1:${bft.port}`),
      timing,
      ...options,
    });
    await opened.bft.start();
    const member = { ...opened, index, id: nodeIdOf(hex.encode(nodeKey.publicKey)) };
    this.running.push(member);
    return member;
  }

  async stop({ index }) {
    const at = this.running.findIndex((node) => node.index === index);
    await this.running.splice(at, 1)[0]?.stop();
  }

  /** Returns a member's folder as a home that contains the genesis. */
  async home({ index }) {
    const home = homeAt(join(this.dir, String(index)));
    await mkdir(join(home.dir, "config"), { recursive: true });
    await writeFile(home.genesis, JSON.stringify(this.genesis));
    return home;
  }

  /** Writes a backup of a member's chain while it runs. Resolves with the newest block in it. */
  async backup(member) {
    // A test sees a block in memory before the files have it.
    await this.running.find(({ index }) => index === member.index)?.node.chain.flush();
    const output = createWriteStream(join(this.dir, "backup"));
    const newest = await writeCopy(await this.home(member), output);
    output.end();
    await finished(output);
    return newest;
  }

  /** Replaces the chain of a member, which must not run, with the backup. */
  async restore(member) {
    return restoreCopy(await this.home(member), createReadStream(join(this.dir, "backup")));
  }

  async close() {
    await Promise.all(this.running.splice(0).map((node) => node.stop()));
    await rm(this.dir, { recursive: true });
  }
}
