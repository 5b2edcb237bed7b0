/** The sequencer's options for commitments on Bitcoin and for the bridge. */
import { boolean, integer, type OptionRow } from "../options/table.ts";

/** The result of commander's `opts()`. */
export interface SettlementSettings {
  readonly "bitcoin.confirmations": number;
  readonly "bitcoin.maxFeeRate": number;
  /** The height from which on the blocks' data goes to Bitcoin; 0 if it does not. */
  readonly "bitcoin.data"?: number;
  /** The height from which on nodes check deposits and forced transactions; 0 if they don't. */
  readonly "bitcoin.checks"?: number;
  readonly "bitcoin.maxBacklog": number;
  readonly dataFeePercent?: number;
  readonly "bridge.allowUnbacked": boolean;
  readonly "bridge.startHeight"?: number;
}

/** Parses a height, or `true` as 1 and `false` as 0. */
const fromHeight = (text: string): number =>
  /^\d+$/.test(text) ? integer(1, Number.MAX_SAFE_INTEGER)(text) : Number(boolean(text));

/**
 * The committer's options. The fee rate is limited because one transaction may have to pay for a whole chain of stuck
 * ancestors. Nodes could consider a rate above 500 a mistake and refuse it.
 */
export const SETTLEMENT_OPTIONS: readonly OptionRow[] = [
  {
    flags: "--bitcoin.confirmations <blocks>",
    env: "BITCOIN_CONFIRMATIONS",
    help: "how many confirmations a commitment needs on Bitcoin to count as settled",
    default: 6,
    parse: integer(1, 144),
  },
  {
    flags: "--bitcoin.max-fee-rate <satoshis>",
    env: "BITCOIN_MAX_FEE_RATE",
    help: "the highest fee for commitments and payouts, in satoshis per virtual byte; while Bitcoin requires more, they wait",
    default: 200,
    parse: integer(1, 500),
  },
  {
    flags: "--bitcoin.data <true|false|height>",
    env: "BITCOIN_DATA",
    help: "write the blocks' data to Bitcoin: from now on, from a height on, or only hashes (default: as the rollup has it; a new one true)",
    parse: fromHeight,
  },
  {
    flags: "--bitcoin.checks <boolean|height>",
    env: "BITCOIN_CHECKS",
    help: "let nodes check deposits and forced transactions: from now on, or from a height on; can't be undone (default: as the rollup has it; a new one true)",
    parse: fromHeight,
  },
  {
    flags: "--bitcoin.max-backlog <bytes>",
    env: "BITCOIN_MAX_BACKLOG",
    help: "the size of the transactions that may wait for Bitcoin before the blocks slow down",
    default: 16_000_000,
    parse: integer(1, 2 ** 30),
  },
  {
    flags: "--data-fee-percent <percent>",
    env: "DATA_FEE_PERCENT",
    help: "the lowest tip, in percent of what pays for a transaction's bytes on Bitcoin (default: 100, but 0 on regtest)",
    parse: integer(0, 10_000),
  },
  {
    flags: "--bridge.allow-unbacked <boolean>",
    env: "BRIDGE_ALLOW_UNBACKED",
    help: "run the bridge on Bitcoin's main network although the rollup has test coins or coins from its genesis",
    default: false,
    parse: boolean,
  },
  {
    flags: "--bridge.start-height <height>",
    env: "BRIDGE_START_HEIGHT",
    help: "the first block of Bitcoin that a new bridge reads (default: a day before the rollup's oldest block)",
    parse: integer(1, Number.MAX_SAFE_INTEGER),
  },
];
