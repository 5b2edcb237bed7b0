/** Serves the requests of `requests.ts` on the leader. */

import { createSerialQueue } from "@coracle/base/async";
import { fromHex, toHex } from "@coracle/evm";
import { parseOutpoint } from "../bitcoin/block.ts";
import { connectBitcoin } from "../bitcoin/client.ts";
import type { BitcoinAddress } from "../bitcoin/rpc.ts";
import { type Unspent, unspentAt, unspentOutput } from "../bitcoin/utxos.ts";
import { STRAY_ID } from "../bridge/deposits/refunds.ts";
import type { UnsweptCoin } from "../bridge/deposits/unswept.ts";
import type { WatchedAddress } from "../bridge/deposits/watch-list.ts";
import { vaultsIn } from "../custody/record.ts";
import { MojaveError } from "../errors.ts";
import { type BitcoinGate, REPLAYING } from "../leader/gate.ts";
import { bitcoinChainName, recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import {
  addressesOf,
  foundChange,
  type KnownBridge,
  missedCoins,
  offerAddress,
  orderRefund,
  parseAccount,
} from "./requests.ts";

export interface DepositSources {
  readonly records: Records;
  /** Rejects unless this sequencer leads. */
  readonly record: (changes: readonly RecordChange[]) => Promise<void>;
  readonly bitcoin: BitcoinAddress | undefined;
  readonly gate?: Pick<BitcoinGate, "refusal">;
  /** Whether the records lack what earlier leaders have acknowledged, such as a move to another vault. */
  readonly isReplaying?: () => boolean;
}

export interface RefundOrder {
  readonly id: string;
  readonly satoshis: string;
  /** Undefined if the order was cancelled. */
  readonly address: string | undefined;
  readonly hasSigners: boolean;
}

/** Bounds one write, and the answer. The largest coins come first, and the next call finds more. */
const MAX_FOUND = 1_000;

/** Until the version floor is set, a release that knows no unswept coins and no refunds could lead again. */
export const isUpgrading = (records: Records): boolean => records.get(recordNames.minVersion) === undefined;

/** All methods reject with `usage` or `refused`, or as `record` and the Bitcoin node do. */
export class DepositService {
  readonly #sources: DepositSources;
  readonly #serially = createSerialQueue();

  constructor(sources: DepositSources) {
    this.#sources = sources;
  }

  /** Resolves once all sequencers in sync watch the address. */
  addressFor(account: unknown): Promise<string> {
    return this.#serially(async () => {
      const parsed = parseAccount(account);
      const { address, changes } = offerAddress(this.#bridge(), parsed);
      if (changes.length > 0) await this.#sources.record(changes);
      return address;
    });
  }

  /** Takes up one payment to an address of this account. Resolves with false if the bridge knew it already. */
  async findOne(account: unknown, outpoint: unknown): Promise<boolean> {
    const parsed = parseAccount(account);
    if (typeof outpoint !== "string" || !STRAY_ID.test(outpoint) || !outpoint.includes(":"))
      throw new MojaveError("usage", "Name the payment's output as TXID:INDEX.");
    const { vaults, bitcoin } = this.#bridge();
    const output = await unspentOutput(bitcoin, parseOutpoint(outpoint));
    const addresses = output && addressesOf(vaults, parsed);
    if (!output || !addresses?.has(toHex(output.script)))
      throw new MojaveError("refused", `${outpoint} is in no block, is spent, or pays no address of this account.`);
    return (await this.#takeUp([output], addresses)).length > 0;
  }

  /** Scans Bitcoin's unspent outputs for missed payments to the vaults, and to this account's addresses. */
  async findAll(account: string | undefined): Promise<readonly UnsweptCoin[]> {
    const { vaults, bitcoin } = this.#bridge();
    const addresses = account === undefined ? new Map<string, never>() : addressesOf(vaults, parseAccount(account));
    const scripts = [...vaults.map(({ script }) => script), ...Array.from(addresses.keys(), (hex) => fromHex(hex))];
    const outputs = await unspentAt(bitcoin, ...scripts);
    return this.#takeUp(
      outputs.toSorted((a, b) => Number(b.satoshis - a.satoshis)),
      addresses,
    );
  }

  async refund(id: string, address: string | undefined): Promise<RefundOrder> {
    const bridge = this.#bridge();
    const { satoshis, change } = orderRefund(bridge, id, address);
    await this.#sources.record([change]);
    return { id, satoshis, address, hasSigners: bridge.vaults.some(({ quorum }) => quorum) };
  }

  async #takeUp(outputs: readonly Unspent[], addresses: ReadonlyMap<string, WatchedAddress>) {
    const bridge = this.#bridge();
    const missed = (await missedCoins(bridge, connectBitcoin(bridge.bitcoin), outputs, addresses)).slice(0, MAX_FOUND);
    if (missed.length > 0) await this.#sources.record(missed.map(foundChange));
    return missed;
  }

  #bridge(): KnownBridge & { readonly bitcoin: BitcoinAddress } {
    const { records, bitcoin, gate, isReplaying } = this.#sources;
    const refusal = isReplaying?.() ? REPLAYING : gate?.refusal();
    if (refusal) throw new MojaveError("refused", refusal);
    const chain = bitcoinChainName(records);
    if (!bitcoin || !chain || !records.get(recordNames.bridgeAddress))
      throw new MojaveError("refused", "The bridge takes no deposits yet. To see why: mojave-sequencer health");
    if (isUpgrading(records)) throw new MojaveError("refused", "This works once all sequencers are upgraded.");
    return { records, bitcoin, chain, vaults: vaultsIn(records, chain) };
  }
}
