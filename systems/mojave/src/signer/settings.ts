/** All settings of `mojave-signer`. */
import { join } from "node:path";
import { BITCOIN_OPTIONS, type BitcoinSettings, FIRST_REVEAL, FROM_HEIGHT } from "../bitcoin/access.ts";
import { HEALTH_OPTIONS, LOG_LEVEL, NETWORK, NO_DAEMON } from "../options/common.ts";
import { CUSTODY } from "../options/custody.ts";
import { defaultDir } from "../options/data-dir.ts";
import { boolean, host, integer, type OptionRow, port } from "../options/table.ts";

/** The result of commander's `opts()`. */
export interface SignerSettings extends BitcoinSettings {
  readonly datadir: string;
  readonly keyFile: string;
  readonly network: string;
  readonly custody?: string;
  readonly "sequencer.address"?: string;
  readonly fromHeight?: number;
  readonly firstReveal?: string;
  readonly "bitcoin.confirmations": number;
  readonly "bitcoin.maxFeeRate": number;
  readonly "bridge.allowUnbacked": boolean;
  readonly "signer.addr"?: string;
  readonly "signer.port": number;
  readonly "health.addr"?: string;
  readonly "health.port": number;
  readonly "log.level": string;
  readonly daemon: boolean;
}

export const SIGNER_OPTIONS: readonly OptionRow[] = [
  {
    flags: "--key-file <file>",
    env: "SIGNER_KEY_FILE",
    help: "the signer's private key; created if it is missing",
    default: join(defaultDir("signer-key"), "signer.key"),
  },
  {
    flags: "--datadir <dir>",
    env: "SIGNER_DATADIR",
    help: "folder for the chain, which can be derived again",
    default: defaultDir("signer"),
  },
  NETWORK,
  CUSTODY,
  {
    flags: "--sequencer.address <account>",
    env: "SEQUENCER_ADDRESS",
    help: "the account that signs blocks; required on Bitcoin's main network (default: that of the first rollup on Bitcoin)",
  },
  ...BITCOIN_OPTIONS,
  {
    ...FROM_HEIGHT,
    env: "BITCOIN_FROM_HEIGHT",
    help: "Bitcoin's height when the rollup began (default: the height in --custody)",
  },
  { ...FIRST_REVEAL, env: "FIRST_REVEAL" },
  {
    flags: "--bitcoin.confirmations <n>",
    env: "BITCOIN_CONFIRMATIONS",
    help: "how many confirmations a commitment, a deposit or a payout needs to count; the same as the sequencers'",
    default: 6,
    parse: integer(1, 144),
  },
  {
    flags: "--bitcoin.max-fee-rate <satoshis>",
    env: "BITCOIN_MAX_FEE_RATE",
    help: "the highest fee that it signs, in satoshis per virtual byte",
    default: 200,
    parse: integer(1, 500),
  },
  {
    flags: "--bridge.allow-unbacked <boolean>",
    env: "BRIDGE_ALLOW_UNBACKED",
    help: "sign on Bitcoin's main network although the rollup has test coins or coins from its genesis",
    default: false,
    parse: boolean,
  },
  {
    flags: "--signer.addr <address>",
    env: "SIGNER_ADDR",
    help: "address where sequencers ask for signatures (default: see below)",
    parse: host,
  },
  { flags: "--signer.port <port>", help: "port where sequencers ask for signatures", default: 3910, parse: port },
  ...HEALTH_OPTIONS,
  LOG_LEVEL,
  NO_DAEMON,
];
