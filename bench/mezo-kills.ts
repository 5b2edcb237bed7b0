/**
 * Runs five validators of mezo as processes on this machine, and kills them again and again while payments go on.
 * Checks that the chain never forks, that no key signs conflicting messages, and that each final payment is in the
 * chain exactly once. Otherwise it ends with exit code 1. Run: npm run bench -- mezo-kills
 *
 *     npm run bench -- mezo-kills [--kills 100] [--seed 1]      # Ctrl-C ends it earlier and prints the result
 */

import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, until } from "@coracle/testing";
import { nodeIdOf, watchValidators } from "../packages/bft/dist/index.js";
import { addressOfKey, fromHex, signTransaction, toHex } from "../packages/evm/dist/index.js";
import { Random } from "../packages/sim/dist/index.js";
import { withAccount, withValidators } from "../systems/mezo/dist/genesis/change.js";
import { defaultGenesis } from "../systems/mezo/dist/genesis/default.js";
import type { Genesis } from "../systems/mezo/dist/genesis/types.js";
import { consensusKeyBech32, operatorBech32 } from "../systems/mezo/dist/keys/bech32.js";
import { keyFromSeed } from "../systems/mezo/dist/keys/node-keys.js";
import { openNode } from "../systems/mezo/dist/node/open.js";
import { defer, tempDir } from "./harness/cleanup.ts";
import { parseOptions } from "./harness/options.ts";
import { forkProcess, stopProcess } from "./harness/processes.ts";
import { benchmark, fixed, table } from "./harness/report.ts";

const SIZE = 5;
const STALL_TIMEOUT_MS = 300_000;
const CHAIN = "mezo_31611-1";
const PAYEE = toHex(new Uint8Array(20).fill(9));
/** How many payments are under way at once. */
const WINDOW = 20;
const seedOf = (kind: number, index: number) => new Uint8Array(32).fill(kind * 16 + index + 1);
const payer = seedOf(9, 0);
const validators = Array.from({ length: SIZE }, (_, index) => ({
  nodeKey: keyFromSeed(seedOf(1, index)),
  validatorKey: keyFromSeed(seedOf(2, index)),
  operator: new Uint8Array(20).fill(index + 1),
}));
const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const idOf = (index: number): string =>
  nodeIdOf(hexOf((validators[index] as (typeof validators)[0]).nodeKey.publicKey));

const members = validators.map(({ operator, validatorKey }, index) => ({
  operator_bech32: operatorBech32(operator),
  cons_pub_key_bech32: consensusKeyBech32(validatorKey.publicKey),
  description: { moniker: `v${index}`, identity: "", website: "", security_contact: "", details: "" },
}));
const funds = { denom: "abtc", amount: String(100n * 10n ** 18n) };
const owners = [addressOfKey(payer), ...validators.map(({ operator }) => operator)];
const empty: Genesis = defaultGenesis(CHAIN, new Date(0));
const genesis = withValidators(
  owners.reduce((all, address) => withAccount(all, address, funds), empty),
  members,
);

type Question = { readonly ask: "add"; readonly raw: string } | { readonly ask: "chain" };
interface Chain {
  readonly hashes: readonly string[];
  readonly paid: string;
  readonly nonce: string;
}

/** Runs a validator, which reports each block and answers the parent process. */
async function serve(index: number, dir: string, ports: readonly number[]): Promise<void> {
  const { nodeKey, validatorKey } = validators[index] as (typeof validators)[0];
  const { node, service, bft } = await openNode({
    dir,
    genesis,
    nodeKey,
    validatorKey,
    listen: { host: "127.0.0.1", port: ports[index] as number },
    peers: ports.flatMap((port, n) => (n === index ? [] : [`${idOf(n)}@127.0.0.1:${port}`])),
    timing: { pauseMs: 500, tickMs: 100 },
  });
  const { chain } = node;
  const tell = () => {
    const { transactions } = chain.reader.block(chain.headHash) as { transactions: readonly { hash: Uint8Array }[] };
    process.send?.({ height: Number(chain.head.number), transactions: transactions.map(({ hash }) => toHex(hash)) });
  };
  chain.subscribe(tell);
  process.on("message", (question: Question) => {
    if (question.ask === "add") void service.pool.add(fromHex(question.raw)).catch(() => {});
    else {
      const heights = Array.from({ length: Number(chain.head.number) + 1 }, (_, height) => BigInt(height));
      const hashes = heights.map((height) => toHex(chain.reader.hashAt(height) as Uint8Array));
      const paid = String(chain.state.account(fromHex(PAYEE))?.balance ?? 0n);
      process.send?.({ hashes, paid, nonce: String(chain.state.account(addressOfKey(payer))?.nonce) });
    }
  });
  process.on("disconnect", () => process.exit());
  process.on("SIGINT", () => {});
  await bft.start();
  tell();
}

class Soak {
  readonly #dir = tempDir();
  readonly #ports: readonly number[];
  readonly #children: ChildProcess[] = [];
  readonly #heights: number[] = Array.from({ length: SIZE }, () => 0);
  readonly #answers: (Chain | undefined)[] = [];
  readonly #waiting = new Map<string, { readonly raw: string; sentAt: number }>();
  readonly #blockTimes: number[] = [performance.now()];
  nonce = 0;
  #best = 0;

  constructor(ports: readonly number[]) {
    this.#ports = ports;
    for (let index = 0; index < SIZE; index++) this.start(index);
  }

  start(index: number): void {
    const args = ["--serve", String(index), join(this.#dir, String(index)), ...this.#ports.map(String)];
    const child = forkProcess(new URL(import.meta.url), args);
    child.on("message", (message: Chain | { height: number; transactions: readonly string[] }) => {
      if ("hashes" in message) this.#answers[index] = message;
      else this.#note(index, message.height, message.transactions);
    });
    this.#children[index] = child;
  }

  /** Kills the validator with SIGKILL and restarts it with the same data. */
  async kill(index: number): Promise<void> {
    this.#heights[index] = 0;
    await stopProcess(this.#children[index] as ChildProcess, "SIGKILL");
    this.start(index);
  }

  #note(index: number, height: number, transactions: readonly string[]): void {
    this.#heights[index] = height;
    for (const hash of transactions) this.#waiting.delete(hash);
    if (height <= this.#best) return;
    this.#best = height;
    this.#blockTimes.push(performance.now());
  }

  pay(isOn: boolean): void {
    const now = performance.now();
    while (isOn && this.#waiting.size < WINDOW) {
      const fees = { maxPriorityFeePerGas: 10n ** 9n, maxFeePerGas: 10n ** 10n, gasLimit: 21_000n, accessList: [] };
      const call = { to: fromHex(PAYEE), value: 1n, data: new Uint8Array() };
      const paid = signTransaction({ type: 2, chainId: 31_611n, nonce: BigInt(this.nonce++), ...fees, ...call }, payer);
      this.#waiting.set(toHex(paid.hash), { raw: toHex(paid.encoded), sentAt: 0 });
    }
    for (const payment of this.#waiting.values()) {
      if (now - payment.sentAt < 3000) continue;
      payment.sentAt = now;
      // A validator that was just killed cannot receive the payment, which is sent again later.
      for (const child of this.#children) if (child.connected) child.send({ ask: "add", raw: payment.raw }, () => {});
    }
  }

  get height(): number {
    return this.#best;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  /** Whether at least this many validators have reached the newest block. */
  areCaughtUp(count: number): boolean {
    return this.#heights.filter((height) => height >= this.#best - 1).length >= count;
  }

  get longestPauseMs(): number {
    return Math.max(...this.#blockTimes.slice(1).map((time, n) => time - (this.#blockTimes[n] as number)));
  }

  async chains(): Promise<readonly Chain[]> {
    this.#answers.length = 0;
    for (const child of this.#children) child.send({ ask: "chain" });
    while (this.#answers.filter(Boolean).length < SIZE) await sleep(50);
    return this.#answers as readonly Chain[];
  }
}

function problemsOf(chains: readonly Chain[], payments: number, twice: number): readonly string[] {
  const common = Math.min(...chains.map(({ hashes }) => hashes.length));
  const forks = Array.from({ length: common }, (_, height) => new Set(chains.map(({ hashes }) => hashes[height])).size);
  return [
    ...forks.flatMap((count, height) => (count === 1 ? [] : [`a fork at height ${height}`])),
    ...(twice === 0 ? [] : [`${twice} places where a key has signed twice`]),
    ...chains.flatMap(({ paid, nonce }, index) =>
      Number(paid) === payments && Number(nonce) === payments
        ? []
        : [`validator ${index} has ${paid} of ${payments} payments`],
    ),
  ];
}

async function main(): Promise<string[]> {
  const { kills, seed } = parseOptions({ kills: 100, seed: 1 });
  const random = new Random(seed);
  const ports = await freePorts(SIZE);
  const soak = new Soak(ports);
  const monitor = watchValidators({
    chainId: CHAIN,
    validators: validators.map(({ validatorKey }) => hexOf(validatorKey.publicKey)),
    peers: ports.map((_, index) => idOf(index)),
    locate: (peer) => ({
      host: "127.0.0.1",
      port: ports[ports.findIndex((_, index) => idOf(index) === peer)] as number,
    }),
  });
  let isPaying = true;
  const payments = setInterval(() => soak.pay(isPaying), 500);
  defer(() => monitor.stop());
  defer(() => clearInterval(payments));
  await until(() => soak.height > 1 && soak.areCaughtUp(SIZE), "the first blocks", STALL_TIMEOUT_MS);
  const begun = performance.now();
  let done = 0;
  // After Ctrl-C, stop killing and print the result.
  let isInterrupted = false;
  process.once("SIGINT", () => {
    isInterrupted = true;
  });
  while (done < kills && !isInterrupted) {
    // Usually kill one validator while the others continue. Sometimes kill so many that no block can be decided, or
    // all.
    const count = Math.min(kills - done, random.pick([1, 1, 1, 1, 2, 3, SIZE]));
    const order = validators.map((_, index) => ({ index, at: random.next() })).sort((a, b) => a.at - b.at);
    await Promise.all(order.slice(0, count).map(({ index }) => soak.kill(index)));
    done += count;
    const { height } = soak;
    await until(() => soak.height > height + 1 && soak.areCaughtUp(SIZE - 1), "new blocks", STALL_TIMEOUT_MS);
    await sleep(random.int(1000));
    process.stderr.write(`${done} of ${kills} killed, block ${soak.height}\n`);
  }
  isPaying = false;
  await until(() => soak.waiting === 0 && soak.areCaughtUp(SIZE), "the last payments", STALL_TIMEOUT_MS);
  await sleep(2000);
  const chains = await soak.chains();
  const heard = [...monitor.heard.values()].reduce((sum, own) => sum + own, 0);
  const problems = problemsOf(chains, soak.nonce, monitor.contradictions.length);
  process.exitCode = problems.length > 0 ? 1 : 0;
  const counts = [done, (performance.now() - begun) / 1000, soak.height, soak.nonce, heard].map((n) => fixed(n));
  return [
    table(
      ["kills", "seconds", "blocks", "payments", "signatures heard", "longest pause, s"],
      [[...counts, fixed(soak.longestPauseMs / 1000, 1)]],
    ),
    problems.length > 0 ? `FAILED: ${problems.join("; ")}.` : "No fork, no double signature, each payment there once.",
  ];
}

const [flag, index, dir, ...ports] = process.argv.slice(2);
if (flag === "--serve") await serve(Number(index), dir as string, ports.map(Number));
else await benchmark(main);
