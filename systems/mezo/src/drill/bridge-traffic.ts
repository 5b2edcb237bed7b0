/**
 * Moves coins over the bridge in both directions during a drill (a fault-injection run), and audits it at the end.
 * Coins are moved only on the test Ethereum, where they cost nothing.
 */
import { randomBytes } from "node:crypto";
import { withTimeout } from "@coracle/base/async";
import { type AuditReport, btc as btcText } from "@coracle/bridge";
import { mergeVerdicts, type ScenarioContext, type ScenarioVerdict, withRetries } from "@coracle/drill";
import { fromHex, toHex } from "@coracle/evm";
import { callAt } from "@coracle/evm/drill";
import { readTotals, readWithdrawals } from "../audit/mezo-side.ts";
import { ContractClient } from "../bridge/contract-client.ts";
import type { EthereumNode } from "../bridge/ethereum-node.ts";
import { type EthereumIdentity, readGenesisHash } from "../bridge/identity.ts";
import { MezoError } from "../errors.ts";
import { lock } from "../ethereum/coins.ts";
import { accountOf } from "../keys/account.ts";
import { assetsBridge } from "../precompiles/assets-bridge/assets-bridge.ts";
import { btc } from "../precompiles/btc.ts";
import { CONTAINER, RPC_PORT, type Validators } from "./validators.ts";

/** 0.1 BTC. The rest of each deposit pays the fees. */
const DEPOSIT = 10n ** 17n;
const WITHDRAWAL = DEPOSIT / 2n;
const PAUSE_MS = 1000;
/** A transaction that was lost with its validator is given up after this time. */
const ATTEMPT_MS = 15_000;
const ANSWER_MS = 2000;

export interface BridgeTraffic {
  /** Stops, waits until every transfer has ended, and audits the bridge. */
  settleAndAudit(): Promise<ScenarioVerdict>;
  stop(): Promise<void>;
}

export async function startBridgeTraffic(context: ScenarioContext, validators: Validators): Promise<BridgeTraffic> {
  const traffic = await TransferLoop.open(context, validators);
  return {
    stop: async () => traffic?.stop(),
    async settleAndAudit() {
      const summary =
        (await traffic?.settle()) ?? "none, because the validators name no Ethereum, or another than the one for tests";
      const transfers = { facts: { "transfers over the bridge": summary }, unchecked: traffic ? [] : ["transfers"] };
      return mergeVerdicts(transfers, await auditIn(context, validators));
    },
  };
}

class TransferLoop {
  readonly #context: ScenarioContext;
  readonly #validators: Validators;
  readonly #ethereum: EthereumNode;
  readonly #contracts: EthereumIdentity;
  readonly #account = accountOf(new Uint8Array(randomBytes(32)));
  readonly #stopping = new AbortController();
  readonly #deposits: bigint[] = [];
  readonly #running: Promise<unknown>;
  #turn = 0;

  /** Resolves with undefined unless the chain's Ethereum is the one in the pod for tests. */
  static async open(context: ScenarioContext, validators: Validators): Promise<TransferLoop | undefined> {
    const pod = (await context.pods()).find(({ metadata }) => metadata?.labels?.type === "ethereum");
    const [name, address] = [pod?.metadata?.name, pod?.status?.podIP];
    const [first] = validators.all;
    if (!name || !address || !first) return undefined;
    const ethereum = nodeAt(context, name, address);
    // These two answers decide whether the whole drill moves coins, so wait longer for them.
    const { ask } = withRetries(context, first);
    const chainsEthereum = (await ask<{ readonly ethereum?: EthereumIdentity | null }>("mezo_bridgeStatus"))?.ethereum;
    const signal = AbortSignal.timeout(ATTEMPT_MS);
    const hash = await readGenesisHash(nodeAt(context, name, address, ATTEMPT_MS), signal).catch(() => undefined);
    return hash && chainsEthereum?.genesisHash === hash
      ? new TransferLoop(context, validators, ethereum, chainsEthereum)
      : undefined;
  }

  private constructor(
    context: ScenarioContext,
    validators: Validators,
    ethereum: EthereumNode,
    contracts: EthereumIdentity,
  ) {
    this.#context = context;
    this.#validators = validators;
    this.#ethereum = ethereum;
    this.#contracts = contracts;
    this.#running = Promise.allSettled([
      this.#repeat((signal) => this.#deposit(signal)),
      this.#repeat((signal) => this.#withdraw(signal)),
    ]);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  /** Waits until all transfers have completed, and resolves with a summary for the report. */
  async settle(): Promise<string> {
    const context = this.#context;
    await context.waitFor("a deposit and a withdrawal", async () => (await this.#progress()).withdrawals > 0);
    await this.stop();
    let withdrawals = 0;
    await context.waitFor("the drill's deposits to be credited and its withdrawals to be paid", async () => {
      const progress = await this.#progress();
      withdrawals = progress.withdrawals;
      return progress.hasEnded;
    });
    return `${this.#deposits.length} deposits credited, ${withdrawals} withdrawals paid`;
  }

  /** Ignores errors, since faults make attempts fail. The final checks go by the chains, not by these results. */
  async #repeat(attempt: (signal: AbortSignal) => Promise<void>): Promise<void> {
    for (const { signal } = this.#stopping; !signal.aborted; await this.#context.pause(PAUSE_MS))
      await attempt(withTimeout(signal, ATTEMPT_MS)).catch(() => undefined);
  }

  async #deposit(signal: AbortSignal): Promise<void> {
    this.#deposits.push(await lock(this.#ethereum, this.#contracts, DEPOSIT, toHex(this.#account.address), signal));
  }

  async #withdraw(signal: AbortSignal): Promise<void> {
    const account = this.#account;
    const client = new ContractClient(this.#nextValidator(signal));
    const [allowed] = await client.view(btc, "allowance", account.address, assetsBridge.address);
    if (allowed < WITHDRAWAL) await client.send(account, btc, "approve", assetsBridge.address, 2n ** 128n);
    await client.send(account, assetsBridge, "bridgeOut", btc.address, WITHDRAWAL, 0n, account.address);
  }

  async #progress(): Promise<{ readonly withdrawals: number; readonly hasEnded: boolean }> {
    const signal = AbortSignal.timeout(ATTEMPT_MS);
    const { address } = this.#account;
    try {
      const mezo = this.#nextValidator(signal);
      const { lastDeposit, lastWithdrawal } = await readTotals(mezo, signal);
      const own = (await readWithdrawals(mezo, lastWithdrawal, signal)).filter(({ to }) => to === toHex(address));
      const token = { ...btc, address: fromHex(this.#contracts.token) };
      const [paid] = await new ContractClient(this.#ethereum, "finalized").view(token, "balanceOf", address);
      const isCredited = this.#deposits.every((sequence) => sequence <= lastDeposit);
      return {
        withdrawals: own.length,
        hasEnded: isCredited && own.length > 0 && paid >= BigInt(own.length) * WITHDRAWAL,
      };
    } catch {
      return { withdrawals: 0, hasEnded: false };
    }
  }

  #nextValidator(signal: AbortSignal): EthereumNode {
    const { all } = this.#validators;
    const { name, pod } = all[this.#turn++ % all.length] ?? {};
    const address = pod?.status?.podIP;
    if (!name || !address) throw new MezoError("unreachable", "The validator has no address.");
    const node = nodeAt(this.#context, name, address);
    return { ...node, request: (method, params) => node.request(method, params, signal) };
  }
}

const nodeAt = (context: ScenarioContext, name: string, address: string, timeoutMs = ANSWER_MS): EthereumNode => ({
  async request(method, params, signal) {
    signal.throwIfAborted();
    const { result, error } = await callAt(context.reach({ name, address }, RPC_PORT), method, params, timeoutMs);
    if (error) throw new MezoError("invalid", error.message);
    return result;
  },
  close() {},
});

async function auditIn(context: ScenarioContext, validators: Validators): Promise<ScenarioVerdict> {
  const { code, output } = await context.exec(validators.all[0]?.name ?? "", CONTAINER, ["mezod", "audit", "--json"]);
  const json = output.split("\n").find((line) => line.startsWith("{"));
  if (!json)
    return {
      facts: { audit: `not made: ${output.trim() || `exit code ${code}`}` },
      broken: [],
      unchecked: ["the audit"],
    };
  const { isClean, deposits, withdrawals, shortfall, differences, unchecked = [] } = JSON.parse(json) as AuditReport;
  return {
    facts: {
      audit: `${isClean ? "clean" : "not clean"}, of ${deposits} deposits and ${withdrawals} withdrawals`,
      ...(unchecked.length > 0 && { "not audited": unchecked.join("; ") }),
    },
    unchecked: unchecked.length > 0 ? ["part of the audit"] : [],
    broken: [
      ...differences.map(({ direction, id, problem }) => `${direction} ${id} ${problem}`),
      ...(shortfall === "0" ? [] : [`the bridge lacks ${btcText(shortfall)}`]),
    ],
  };
}
