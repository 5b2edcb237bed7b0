/** The workload of `coracle drill`: small payments from any node that has spendable coins. */
import { type DrillNode, isAnswer } from "./nodes.ts";

const AMOUNT = 0.0001;
/** Limited, since each call starts a process in a pod, and the drill is about faults and not about load. */
const MAX_PAYMENTS = 50;

interface Balances {
  readonly mine: { readonly trusted: number };
}

export class Payments {
  readonly txids: string[] = [];
  #refusal =
    "no coin is old enough to be spent. A reward needs 100 more blocks: on a new chain, try again once `coracle status blockchain` shows a height above 100";

  /** Why there were no payments. Undefined if there were some. */
  get missing(): string | undefined {
    return this.txids.length > 0 ? undefined : this.#refusal;
  }

  /** Makes one payment to an address of another node, if any node has the money. */
  async pay(nodes: readonly DrillNode[]): Promise<void> {
    if (this.txids.length >= MAX_PAYMENTS) return;
    for (const node of nodes) {
      const balances = await node.call<Balances>("getbalances");
      if (!isAnswer(balances) || balances.mine.trusted <= 2 * AMOUNT) continue;
      const address = await addressOf([...nodes.filter((other) => other !== node), node]);
      if (address === undefined) continue;
      const txid = await node.call<string>("sendtoaddress", address, AMOUNT);
      if (isAnswer(txid)) this.txids.push(txid);
      else this.#refusal = txid.message;
      return;
    }
  }
}

/** A new address of the first node that has a wallet. Webservers create their wallet only when it is needed. */
async function addressOf(nodes: readonly DrillNode[]): Promise<string | undefined> {
  for (const node of nodes) {
    const address = await node.call<string>("getnewaddress", "drill");
    if (isAnswer(address)) return address;
  }
  return undefined;
}
