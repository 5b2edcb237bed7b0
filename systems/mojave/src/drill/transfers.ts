/**
 * Moves coins over the bridge, both ways, while faults occur. Each transfer has a recipient of its own, so that the two
 * chains alone show whether it has arrived, and how often.
 */
import { randomBytes } from "node:crypto";
import { type AuditReport, auditText } from "@coracle/bridge";
import { DrillError, type ScenarioContext, type ScenarioVerdict } from "@coracle/drill";
import { type DevelopmentAccount, randomAccounts, signTransaction, toHex } from "@coracle/evm";
import type { BridgeStatus } from "../bridge/status/status.ts";
import { WITHDRAWALS_ADDRESS, withdrawalData } from "../bridge/withdrawals/withdrawals.ts";
import type { Members } from "./members.ts";
import { TestBitcoin } from "./test-bitcoin.ts";

/** In BTC. Deposits are larger, so that the bridge always has coins for the withdrawals. */
const DEPOSIT_BTC = 0.02;
const WITHDRAWAL_BTC = 0.01;
/** Maximum share of a transfer that fees may take. */
const MAX_FEE_SHARE = 0.1;
const WEI_PER_BTC = 1e18;
const FEES = { gasLimit: 200_000n, maxFeePerGas: 10n ** 11n, maxPriorityFeePerGas: 10n ** 9n };

interface RoundTrip {
  /** The deposit's recipient on the rollup. */
  readonly account: string;
  /** The withdrawal's recipient on Bitcoin. */
  readonly address: string;
}

export class Transfers {
  readonly #context: ScenarioContext;
  readonly #members: Members;
  readonly #chainId: bigint;
  readonly #sender = randomAccounts(1)[0] as DevelopmentAccount;
  readonly #trips: RoundTrip[] = [];
  /** Undefined if the rollup is not on the test Bitcoin. */
  #bitcoin: TestBitcoin | undefined;
  #depositAddress = "";

  constructor(context: ScenarioContext, members: Members, chainId: bigint) {
    this.#context = context;
    this.#members = members;
    this.#chainId = chainId;
  }

  /** The accounts that need coins on the rollup. */
  get payers(): readonly string[] {
    return [toHex(this.#sender.address)];
  }

  async begin(): Promise<void> {
    this.#bitcoin = await TestBitcoin.find(this.#context, this.#members);
    if (!this.#bitcoin) return;
    await this.#context.waitFor("the bridge to have an address", async () => {
      this.#depositAddress = (await this.#runOnLeader<BridgeStatus>("bridge")).address ?? "";
      return this.#depositAddress !== "";
    });
  }

  /** Begins a deposit and a withdrawal. They are under way when this resolves. */
  async send(): Promise<void> {
    if (!this.#bitcoin) return;
    const account = toHex(randomBytes(20));
    const address = await this.#bitcoin.deposit(this.#depositAddress, DEPOSIT_BTC, account);
    const call = {
      to: WITHDRAWALS_ADDRESS,
      value: BigInt(WITHDRAWAL_BTC * WEI_PER_BTC),
      data: withdrawalData(address),
    };
    const fields = { type: 2, chainId: this.#chainId, nonce: BigInt(this.#trips.length), ...call, ...FEES } as const;
    const raw = toHex(signTransaction(fields, this.#sender.privateKey).encoded);
    await this.#context.waitFor("the withdrawal to be accepted", async () => {
      return (await this.#members.wallet.ask("eth_sendRawTransaction", raw)) !== undefined;
    });
    this.#trips.push({ account, address });
    await this.#runOnLeader("end-batch");
  }

  /** Waits until all transfers have arrived, and audits the bridge. */
  async settleAndAudit(): Promise<ScenarioVerdict> {
    const bitcoin = this.#bitcoin;
    if (!bitcoin)
      return {
        facts: { bridge: "not tried: the rollup is not on the test Bitcoin" },
        broken: [],
        unchecked: ["the bridge"],
      };
    await this.#runOnLeader("end-batch");
    let wrongAmounts: readonly string[] = [];
    const haveArrived = async (): Promise<boolean> => {
      wrongAmounts = await this.#wrongAmounts(await bitcoin.confirm(this.#trips.map(({ address }) => address)));
      return wrongAmounts.length === 0;
    };
    await this.#context.waitFor("the bridge's transfers", haveArrived).catch((error: unknown) => {
      if (!(error instanceof DrillError && error.code === "not-settled") || wrongAmounts.length === 0) throw error;
    });
    const report = await this.#runOnLeader<AuditReport>("audit");
    const { unchecked = [] } = report;
    const count = this.#trips.length;
    return {
      facts: {
        bridge: `${2 * count - wrongAmounts.length} of ${2 * count} transfers arrived, half of them each way`,
        audit: [report.isClean ? "clean" : "not clean", ...unchecked].join("; not checked: "),
      },
      broken: [...wrongAmounts, ...(report.isClean ? [] : [auditText(report)])],
      ...(unchecked.length > 0 && { unchecked: ["part of the audit"] }),
    };
  }

  async #wrongAmounts(received: readonly number[]): Promise<readonly string[]> {
    const check = (to: string, amount: number, sent: number) =>
      amount <= sent && amount >= sent * (1 - MAX_FEE_SHARE) ? [] : [`${to} was sent ${sent} BTC, and has ${amount}`];
    const problems = this.#trips.map(async ({ account, address }, index) => {
      const balance = Number((await this.#members.wallet.ask("eth_getBalance", account, "latest")) ?? 0) / WEI_PER_BTC;
      return [...check(account, balance, DEPOSIT_BTC), ...check(address, received[index] ?? 0, WITHDRAWAL_BTC)];
    });
    return (await Promise.all(problems)).flat();
  }

  /** Runs a command in the leader's pod. An audit that fails still prints its report. */
  async #runOnLeader<T>(command: string): Promise<T> {
    await this.#context.waitFor("somebody to lead", async () => (await this.#members.leader()) !== undefined);
    const { name = "" } = (await this.#members.leader()) ?? {};
    const { output } = await this.#context.exec(name, "mojave-sequencer", ["mojave-sequencer", command, "--json"]);
    const answer = output.split("\n").find((line) => line.startsWith("{"));
    if (answer) return JSON.parse(answer) as T;
    throw new DrillError("not-settled", `mojave-sequencer ${command} has failed in ${name}: ${output.trim()}`);
  }
}
