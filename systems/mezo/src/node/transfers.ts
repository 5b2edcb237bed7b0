/** Finds bridge deposits and withdrawals by sequence number, or by the hash of a transaction on either chain. */
import type { Direction, Transfer } from "@coracle/bridge";
import { areEqual, type Chain, fromHex, toHex, toInteger } from "@coracle/evm";
import { isHash } from "../bridge/deposits.ts";
import { MezoError, messageOf } from "../errors.ts";
import { AssetsUnlocked, assetsBridge, mintedBy } from "../precompiles/assets-bridge/assets-bridge.ts";

export interface TransferSources {
  readonly chain: Pick<Chain, "reader">;
  /** `id` is a deposit's sequence number, or the hash of a transaction on Ethereum. */
  readonly deposits: (id: string) => Promise<readonly Transfer[]>;
  readonly withdrawal: (sequence: bigint) => Transfer | undefined;
}

/** Anybody may ask, and the sidecar has other work. */
const MAX_PENDING_LOOKUPS = 16;

export class Transfers {
  readonly #sources: TransferSources;
  #pendingLookups = 0;

  constructor(sources: TransferSources) {
    this.#sources = sources;
  }

  /**
   * `id` is a hash or a number in digits. Deposits and withdrawals are numbered separately, so a number may match one
   * of each. Rejects with MezoError `unreachable` if a deposit may match and the sidecar can't tell.
   */
  async find(id: string, direction?: Direction): Promise<readonly Transfer[]> {
    const onMezo = isHash(id) ? this.#inTransaction(id.toLowerCase()) : undefined;
    if (onMezo) return onMezo.filter((transfer) => transfer.direction === (direction ?? transfer.direction));
    const deposits = direction === "withdrawal" ? [] : await this.#deposits(id);
    const withdrawal = direction === "deposit" || isHash(id) ? undefined : this.#sources.withdrawal(BigInt(id));
    return withdrawal ? [...deposits, withdrawal] : deposits;
  }

  async #deposits(id: string): Promise<readonly Transfer[]> {
    if (this.#pendingLookups >= MAX_PENDING_LOOKUPS)
      throw new MezoError("unreachable", `${MAX_PENDING_LOOKUPS} deposits are being looked up. Try again.`);
    this.#pendingLookups++;
    try {
      return await this.#sources.deposits(id);
    } catch (cause) {
      const advice = "Try again. A withdrawal can be found by the hash of its transaction meanwhile";
      throw new MezoError("unreachable", `Deposits can't be looked up now (${messageOf(cause)}). ${advice}.`, {
        cause,
      });
    } finally {
      this.#pendingLookups--;
    }
  }

  /** Returns undefined if this chain has no such transaction. */
  #inTransaction(hash: string): readonly Transfer[] | undefined {
    const { chain, withdrawal } = this.#sources;
    const position = chain.reader.position(fromHex(hash));
    if (!position) return undefined;
    const transaction = chain.reader.block(position.block)?.transactions[position.index];
    const credits = (transaction?.isSystem ? mintedBy(transaction.data) : []).map(
      ({ sequenceNumber, recipient, amount }): Transfer => ({
        id: String(sequenceNumber),
        direction: "deposit",
        state: "credited",
        amount: String(amount),
        to: toHex(recipient),
      }),
    );
    const logs = chain.reader.receipts(position.block)?.[position.index]?.logs ?? [];
    const withdrawals = logs.flatMap(({ address, topics: [topic, sequence] }) =>
      topic && sequence && areEqual(address, assetsBridge.address) && areEqual(topic, AssetsUnlocked.topic)
        ? (withdrawal(toInteger(sequence)) ?? [])
        : [],
    );
    return [...credits, ...withdrawals].map((transfer) => ({
      ...transfer,
      transactions: { ...transfer.transactions, mezo: hash },
    }));
  }
}
