/** The Bitcoin chain of `k8s/complete/bitcoin.yaml`, whose wallet has worthless coins and which mines on request. */
import { DrillError, type ScenarioContext } from "@coracle/drill";
import { isPodReady, mainContainer } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { ownName } from "../names.ts";
import { DEFAULT_CONFIRMATIONS } from "../settlement/committer.ts";
import type { Members } from "./members.ts";

const POD = "bitcoin-0";

/** Runs in the node's pod, which has the password. `call` calls JSON-RPC. */
const programOf = (body: string): string => `
const { RPC_USER, RPC_PASSWORD } = process.env;
const headers = { authorization: "Basic " + btoa(RPC_USER + ":" + RPC_PASSWORD), "content-type": "application/json" };
async function call(method, ...params) {
  const body = JSON.stringify({ id: 1, method, params });
  const { result, error } = await (await fetch("http://127.0.0.1:18443", { method: "POST", headers, body })).json();
  if (error) throw method + ": " + error.message;
  return result;
}
const given = JSON.parse(process.argv[1]);
console.log(JSON.stringify(await (async () => { ${body} })()));`;

const DEPOSIT = programOf(`
  await call("send", given.outputs);
  await call("generatetoaddress", given.blocks, await call("getnewaddress"));
  return call("getnewaddress");`);

/**
 * Mines only the confirmations that the newest transaction lacks. Signers answer only once they have read up to the
 * tip, which they would never reach on a busy machine if each call mined blocks. Polls for up to 4 s while an address
 * has received nothing, because starting a program costs more than all its calls.
 */
const CONFIRM = programOf(`
  for (const end = Date.now() + 4000; ; await new Promise((resolve) => setTimeout(resolve, 500))) {
    let missing = (await call("getrawmempool")).length > 0 ? given.blocks : 0;
    let hash = await call("getbestblockhash");
    for (let depth = 1; hash && missing === 0 && depth < given.blocks; depth++) {
      const { tx, previousblockhash } = await call("getblock", hash);
      if (tx.length > 1) missing = given.blocks - depth;
      hash = previousblockhash;
    }
    if (missing > 0) await call("generatetoaddress", missing, await call("getnewaddress"));
    const received = await Promise.all(given.addresses.map((address) => call("getreceivedbyaddress", address)));
    if (!received.includes(0) || Date.now() > end) return received;
  }`);

const settingOf = (pod: Pod | undefined, name: string): string | undefined =>
  mainContainer(pod)?.env?.find((each) => each.name === name)?.value;

export class TestBitcoin {
  readonly #context: ScenarioContext;

  private constructor(context: ScenarioContext) {
    this.#context = context;
  }

  /** Undefined unless it runs, and the sequencers use it. */
  static async find(context: ScenarioContext, { sequencers }: Members): Promise<TestBitcoin | undefined> {
    const pod = (await context.pods()).find(({ metadata }) => metadata?.name === ownName(context, POD));
    const url = `http://${ownName(context, "bitcoin")}:18443`;
    const isUsed = sequencers.every((sequencer) => settingOf(sequencer.pod, "BITCOIN_URL") === url);
    const isForTests = pod && isPodReady(pod) && settingOf(pod, "BLOCKCHAIN_NETWORK") === "regtest";
    return isUsed && isForTests ? new TestBitcoin(context) : undefined;
  }

  /** Deposits an amount in BTC, which the miner's next block confirms. Resolves with a new address of the wallet. */
  deposit(bridge: string, amount: number, account: string): Promise<string> {
    const outputs = [{ [bridge]: amount }, { data: account.slice(2) }];
    return this.#run(DEPOSIT, { outputs, blocks: DEFAULT_CONFIRMATIONS - 1 });
  }

  /** Mines enough blocks to confirm what waits. Resolves with the BTC that these addresses have received. */
  confirm(addresses: readonly string[]): Promise<readonly number[]> {
    return this.#run(CONFIRM, { blocks: DEFAULT_CONFIRMATIONS, addresses });
  }

  async #run<T>(program: string, given: object): Promise<T> {
    const command = ["node", "--input-type=module", "-e", program, JSON.stringify(given)];
    const { code, output } = await this.#context.exec(ownName(this.#context, POD), "bitcoin", command);
    if (code !== 0) throw new DrillError("not-settled", `The test Bitcoin has refused: ${output.trim()}`);
    return JSON.parse(output) as T;
  }
}
