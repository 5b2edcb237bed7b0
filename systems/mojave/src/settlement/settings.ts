/** The sequencer's options for commitments on Bitcoin and for the bridge. */
import { setting } from "@coracle/pod";
import { InvalidArgumentError } from "commander";

/** Parses a height, or `true` as 1 and `false` as 0. */
function fromHeight(text: string): number {
  if (text === "true" || text === "false") return Number(text === "true");
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError("Expected true, false, or a height from 1 on.");
}

/**
 * The committer's options. The fee rate is limited because one transaction may have to pay for a whole chain of stuck
 * ancestors. Nodes could consider a rate above 500 a mistake and refuse it.
 */
export const SETTLEMENT_OPTIONS = {
  "bitcoin.confirmations": setting.integer({
    placeholder: "<blocks>",
    env: "BITCOIN_CONFIRMATIONS",
    help: "how many confirmations a commitment needs on Bitcoin to count as settled",
    default: 6,
    min: 1,
    max: 144,
  }),
  "bitcoin.maxFeeRate": setting.integer({
    placeholder: "<satoshis>",
    env: "BITCOIN_MAX_FEE_RATE",
    help: "the highest fee for commitments and payouts, in satoshis per virtual byte; while Bitcoin requires more, they wait",
    default: 200,
    min: 1,
    max: 500,
  }),
  "bitcoin.data": setting.custom({
    placeholder: "<true|false|height>",
    env: "BITCOIN_DATA",
    help: "write the blocks' data to Bitcoin: from now on, from a height on, or only hashes (default: as the rollup has it; a new one true)",
    parse: fromHeight,
  }),
  "bitcoin.checks": setting.custom({
    placeholder: "<boolean|height>",
    env: "BITCOIN_CHECKS",
    help: "let nodes check deposits and forced transactions: from now on, or from a height on; can't be undone (default: as the rollup has it; a new one true)",
    parse: fromHeight,
  }),
  "bitcoin.maxBacklog": setting.integer({
    placeholder: "<bytes>",
    env: "BITCOIN_MAX_BACKLOG",
    help: "the size of the transactions that may wait for Bitcoin before the blocks slow down",
    /**
     * @limit mojave: the backlog: bytes of transactions not yet committed to Bitcoin (`BITCOIN_MAX_BACKLOG`) | the
     * leader puts fewer transactions into each block
     */
    default: 16_000_000,
    min: 1,
    max: 2 ** 30,
  }),
  "bitcoin.skipScan": setting.boolean({
    placeholder: "<boolean>",
    env: "BITCOIN_SKIP_SCAN",
    help: "begin a new rollup without searching Bitcoin's unspent outputs for an earlier one with its key or vault",
    default: false,
  }),
  dataFeePercent: setting.integer({
    placeholder: "<percent>",
    env: "DATA_FEE_PERCENT",
    help: "the lowest tip, in percent of what pays for a transaction's bytes on Bitcoin (default: 100, but 0 on regtest)",
    min: 0,
    max: 10_000,
  }),
  "bridge.allowUnbacked": setting.boolean({
    placeholder: "<boolean>",
    env: "BRIDGE_ALLOW_UNBACKED",
    help: "run the bridge on Bitcoin's main network although the rollup has test coins or coins from its genesis",
    default: false,
  }),
  "bridge.allowSingleKey": setting.boolean({
    placeholder: "<boolean>",
    env: "BRIDGE_ALLOW_SINGLE_KEY",
    help: "begin a bridge on Bitcoin's main network without CUSTODY, so that the sequencers' key holds all deposits",
    default: false,
  }),
  "bridge.startHeight": setting.integer({
    placeholder: "<height>",
    env: "BRIDGE_START_HEIGHT",
    help: "the first block of Bitcoin that a new bridge reads (default: a day before the rollup's oldest block)",
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
  }),
};
