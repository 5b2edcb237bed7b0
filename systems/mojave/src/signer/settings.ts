/** All settings of `mojave-signer`. */
import { join } from "node:path";
import { type ConfigOf, setting } from "@coracle/pod";
import { BITCOIN_OPTIONS, FIRST_REVEAL, FROM_HEIGHT } from "../bitcoin/access.ts";
import { defaultDir, HEALTH_OPTIONS, LOG_LEVEL, MIN_RETAIN_BLOCKS, NETWORK, NO_DAEMON } from "../options/common.ts";
import { CUSTODY } from "../options/custody.ts";
import { ADDRESS, PORT } from "../options/table.ts";

export const SIGNER_OPTIONS = {
  keyFile: setting.string({
    placeholder: "<file>",
    env: "SIGNER_KEY_FILE",
    help: "the signer's private key; created if it is missing",
    default: join(defaultDir("signer-key"), "signer.key"),
  }),
  datadir: setting.string({
    placeholder: "<dir>",
    env: "SIGNER_DATADIR",
    help: "folder for the chain, which can be derived again",
    default: defaultDir("signer"),
  }),
  ...MIN_RETAIN_BLOCKS,
  ...NETWORK,
  ...CUSTODY,
  "sequencer.address": setting.string({
    placeholder: "<account>",
    env: "SEQUENCER_ADDRESS",
    help: "the account that signs blocks; required on Bitcoin's main network (default: that of the first rollup on Bitcoin)",
  }),
  "sequencer.successor": setting.string({
    placeholder: "<account>",
    env: "SEQUENCER_SUCCESSOR",
    help: "the account whose takeover it signs, once the sequencers have failed for 144 blocks of Bitcoin (default: none)",
  }),
  ...BITCOIN_OPTIONS,
  fromHeight: {
    ...FROM_HEIGHT.fromHeight,
    env: "BITCOIN_FROM_HEIGHT",
    help: "Bitcoin's height when the rollup began (default: the height in --custody)",
  },
  firstReveal: { ...FIRST_REVEAL.firstReveal, env: "FIRST_REVEAL" },
  "bitcoin.confirmations": setting.integer({
    placeholder: "<n>",
    env: "BITCOIN_CONFIRMATIONS",
    help: "how many confirmations a commitment, a deposit or a payout needs to count; the same as the sequencers'",
    default: 6,
    min: 1,
    max: 144,
  }),
  "bitcoin.maxFeeRate": setting.integer({
    placeholder: "<satoshis>",
    env: "BITCOIN_MAX_FEE_RATE",
    help: "the highest fee that it signs, in satoshis per virtual byte",
    default: 200,
    min: 1,
    max: 500,
  }),
  "bridge.allowUnbacked": setting.boolean({
    placeholder: "<boolean>",
    env: "BRIDGE_ALLOW_UNBACKED",
    help: "sign on Bitcoin's main network although the rollup has test coins or coins from its genesis",
    default: false,
  }),
  "signer.addr": setting.custom({
    ...ADDRESS,
    env: "SIGNER_ADDR",
    help: "address where sequencers ask for signatures (default: 127.0.0.1; in Kubernetes, all)",
  }),
  "signer.port": setting.integer({ ...PORT, help: "port where sequencers ask for signatures", default: 3910 }),
  "exit.port": setting.integer({
    ...PORT,
    env: "SIGNER_EXIT_PORT",
    help: "port at --signer.addr for mojave-node claim and takeover, which needs no token (default: none; the manifests set 3911)",
  }),
  ...HEALTH_OPTIONS,
  ...LOG_LEVEL,
  ...NO_DAEMON,
};

export type SignerSettings = ConfigOf<typeof SIGNER_OPTIONS>;
