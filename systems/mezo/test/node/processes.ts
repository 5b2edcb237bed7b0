/** A testnet of `mezod start` processes on loopback. A process that dies is started again, as a pod would be. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { toHex } from "@coracle/evm";
import { eventually, freePorts, ownProgram, poll } from "@coracle/testing";
import { createTestnet } from "../../src/genesis/testnet.ts";
import { homeAt } from "../../src/home.ts";
import { accountFromMnemonic } from "../../src/keys/account.ts";
import { readKey } from "../../src/keys/node-keys.ts";
import { CHAIN_ID, transactionOf } from "../genesis/fixtures.ts";

const program = ownProgram("systems/mezo/bin/mezod.js");
const ANY = "127.0.0.1:0";
const SETTINGS = {
  MEZOD_RPC_LADDR: ANY,
  MEZOD_JSON_RPC_WS_ADDRESS: ANY,
  MEZOD_TELEMETRY_ENABLED: "false",
  MEZOD_INSTRUMENTATION_PROMETHEUS: "false",
  MEZOD_CONSENSUS_TIMEOUT_COMMIT: "50ms",
  MEZOD_CONSENSUS_TIMEOUT_PROPOSE: "300ms",
  MEZOD_CONSENSUS_TIMEOUT_PREVOTE: "100ms",
  MEZOD_CONSENSUS_TIMEOUT_PRECOMMIT: "100ms",
  MEZOD_CONSENSUS_CREATE_EMPTY_BLOCKS: "false",
  MEZOD_CONSENSUS_CREATE_EMPTY_BLOCKS_INTERVAL: "400ms",
  MEZOD_STATE_SYNC_SNAPSHOT_INTERVAL: "50",
};
const PAYEE = new Uint8Array(20).fill(0xa1);
const AMOUNT = 0x1122_3344_5566_77n;

export class Validator {
  readonly name;
  readonly home;
  readonly data;
  readonly ports;
  env = {};
  log = "";
  #child;

  constructor(dir, name, [p2p, health, rpc]) {
    this.name = name;
    this.home = homeAt(join(dir, name));
    this.data = join(this.home.dir, "data");
    this.ports = { p2p, health, rpc };
  }

  start(settings = {}) {
    const { p2p, health, rpc } = this.ports;
    const addresses = {
      HEALTH_PORT: health,
      MEZOD_P2P_LADDR: `127.0.0.1:${p2p}`,
      MEZOD_JSON_RPC_ADDRESS: `127.0.0.1:${rpc}`,
    };
    const env = { ...process.env, ...SETTINGS, ...addresses, POD_NAME: this.name, ...this.env, ...settings };
    const child = spawn(process.execPath, [program, "start", "--home", this.home.dir], { env });
    for (const output of [child.stdout, child.stderr])
      output.on("data", (text) => {
        this.log += text;
      });
    this.#child = child.once("exit", () => this.#child === child && this.start(settings));
  }

  async kill(signal = "SIGKILL") {
    const child = this.#child;
    this.#child = undefined;
    if (child?.kill(signal)) await once(child, "exit");
  }

  async get(path, method = "GET") {
    return (await fetch(`http://127.0.0.1:${this.ports.health}${path}`, { method })).json();
  }

  async rpc(method, ...params) {
    const request = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }),
    };
    const { result, error } = await (await fetch(`http://127.0.0.1:${this.ports.rpc}`, request)).json();
    if (error) throw new Error(error.message);
    return result;
  }

  async balance(block = "latest") {
    return BigInt(await this.rpc("eth_getBalance", toHex(PAYEE), block));
  }

  /** Has it check its files, and resolves with its report. */
  async verify() {
    const { run, check } = await this.get("/integrity/verify", "POST");
    return poll(
      () => this.get("/integrity"),
      (report) => report.run !== run || report.lastCheck?.number >= check,
    );
  }

  untilSigning() {
    return eventually(
      () => Promise.all([this.get("/status"), this.balance()]),
      ([{ signs }]) => signs === "yes",
    );
  }
}

export async function startTestnet(dir, count) {
  const genesis = await createTestnet({ dir, chainId: CHAIN_ID, validators: count, prefix: "v", domain: "" });
  const validators = [];
  for (let n = 0; n < count; n++) validators.push(new Validator(dir, `v${n}`, await freePorts(3)));
  const ids = await Promise.all(validators.map(async ({ home }) => (await readKey(home.nodeKey)).id));
  const env = {
    MEZOD_P2P_PERSISTENT_PEERS: validators.map(({ ports }, n) => `${ids[n]}@127.0.0.1:${ports.p2p}`).join(),
    MEZOD_ETHEREUM_SIDECAR_CLIENT_SERVER_ADDRESS: `127.0.0.1:${(await freePorts(1))[0]}`,
  };
  for (const validator of validators) Object.assign(validator, { env }).start();
  const { privateKey: secret } = await accountFromMnemonic(
    readFileSync(join(dir, "mezo-faucet", "mnemonic.txt"), "utf8").trim(),
  );
  /** The acknowledged payments, each with the payee's balance after it. */
  const payments = [];
  const pay = async (validator) => {
    const nonce = BigInt(payments.length);
    await eventually(
      () => validator.balance(),
      (balance) => balance === nonce * AMOUNT,
    );
    const { encoded } = transactionOf({ secret }, nonce, { to: PAYEE, value: AMOUNT });
    const hash = await validator.rpc("eth_sendRawTransaction", toHex(encoded));
    const { blockNumber } = await poll(() => validator.rpc("eth_getTransactionReceipt", hash), Boolean);
    payments.push({ hash, blockNumber, balance: (nonce + 1n) * AMOUNT });
  };
  return {
    genesis,
    validators,
    ids,
    payments,
    pay,
    kill: () => Promise.all(validators.map((validator) => validator.kill())),
  };
}
