/** A rollup of real programs: a Bitcoin node, a prover, a sequencer, and signers. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { randomAccounts, toHex } from "@coracle/evm";
import { peerAt } from "@coracle/evm/drill";
import { freePort, ownProgram, poll } from "@coracle/testing";
import { connectSigner } from "../../src/custody/client.ts";
import { callOperator } from "../../src/operator/client.ts";
import { readOrCreateKey } from "../../src/signer/key.ts";
import { NOBODY, startBitcoin } from "../support/bitcoin-node.ts";
import { signedBy } from "../support/payments.ts";
import { KEY } from "../support/rollup.ts";
import { withdrawalCall } from "../support/withdraw.ts";

const TIMEOUT_MS = 180_000;
/** Earlier blocks only give the wallet its coins. */
export const START_HEIGHT = 103;
const POLL_MS = 300;
const TOKEN = "a token for this test";
const programOf = (name: string) => ownProgram(`systems/mojave/bin/mojave-${name}.js`);

export async function startPrograms(signerCount: number) {
  const dir = await mkdtemp(join(tmpdir(), "mojave-signers-"));
  const bitcoin = await startBitcoin();
  await bitcoin.createWallet(3);
  const [port, proverPort] = [await freePort(), await freePort()];
  const signers = [];
  for (let n = 0; n < signerCount; n++) {
    const [keyFile, port, healthPort] = [join(dir, `keys/${n}`), await freePort(), await freePort()];
    const { publicKey: key } = await readOrCreateKey(keyFile);
    const exitPort = await freePort();
    signers.push({
      keyFile,
      key,
      port,
      exitPort,
      healthPort,
      client: connectSigner(`http://127.0.0.1:${port}`, TOKEN),
    });
  }
  const data = join(dir, "data");
  const env = {
    ETHREX_NETWORK: "chain:4242",
    ETHREX_DATADIR: join(data, "sequencer"),
    BITCOIN_URL: bitcoin.settings["bitcoin.url"],
    BITCOIN_COOKIE_FILE: bitcoin.settings["bitcoin.cookie"],
    BITCOIN_CONFIRMATIONS: "2",
    SIGNER_TOKEN: TOKEN,
    SIGNER_URLS: signers.map(({ client }) => client.name).join(),
    TMPDIR: dir,
    PRIVATE_KEY: toHex(KEY),
  };
  const running = new Map<string, () => Promise<unknown>>();
  const logOf = (id: string) => join(dir, `${id}.log`);
  const lastLines = (id: string) =>
    readFileSync(logOf(id), "utf8")
      .split("\n")
      .filter((line) => !line.includes('"msg":"block"'))
      .slice(-15)
      .join("\n");
  const kill = async (...ids: string[]) => void (await Promise.all(ids.map((id) => running.get(id)?.())));
  const start = async (id: string, name: string, argv: readonly unknown[], more = {}) => {
    await kill(id);
    const words = [programOf(name), "--no-daemon", ...argv].map(String);
    const log = openSync(logOf(id), "a");
    const child = spawn(process.execPath, words, {
      env: { ...env, HEALTH_PORT: "0", ...(name !== "sequencer" && { PRIVATE_KEY: undefined }), ...more },
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    const ended = once(child, "exit");
    running.set(id, () => {
      child.kill("SIGKILL");
      return ended;
    });
  };
  /** Resolves with the output and the exit code, also after a failure. */
  const run = (name: string, argv: readonly unknown[], input?: Buffer) => {
    const options = { env, encoding: "latin1", maxBuffer: 1 << 28 } as const;
    const done = promisify(execFile)(process.execPath, [programOf(name), ...argv].map(String), options);
    done.child.stdin.end(input);
    return done.then((output) => ({ ...output, code: 0 })).catch((failure) => failure);
  };
  const peer = peerAt("sequencer", () => ({ host: "127.0.0.1", port }));
  /** Resolves with undefined while the sequencer is down. `peer.ask` would also take a slow answer for none. */
  const ask = (method: string, ...params: unknown[]) => peer.call(method, ...params).catch(() => undefined);
  const operator = (call: string) => callOperator(env.ETHREX_DATADIR, call).catch(() => undefined);
  /** The second block is empty: a transaction that came just in time for it would stay at one confirmation. */
  const confirm = async () => {
    await bitcoin.mine();
    await bitcoin.ask("generateblock", `addr(${NOBODY})`, []);
  };
  /** Confirms what waits on Bitcoin, until the value is accepted. */
  const mineUntil = <T>(read: () => Promise<T>, isDone: (value: T) => boolean) =>
    poll(
      async () => {
        await delay(POLL_MS);
        if ((await bitcoin.ask("getrawmempool")).length > 0) await confirm();
        return read();
      },
      isDone,
      TIMEOUT_MS,
    ).catch((error) => {
      throw new RangeError([error.message, ...[...running.keys()].map((id) => `${id}:\n${lastLines(id)}`)].join("\n"));
    });
  const [user] = randomAccounts(1);
  const account = toHex(user.address);

  return {
    ...{ bitcoin, signers, ask, run, kill, operator, mineUntil },
    startSigner: (n: number, custody = "", successor = "") =>
      start(`signer ${n}`, "signer", ["--signer.port", signers[n].port, "--datadir", join(data, `signer-${n}`)], {
        CUSTODY: custody,
        SEQUENCER_SUCCESSOR: successor,
        SIGNER_EXIT_PORT: String(signers[n].exitPort),
        SIGNER_KEY_FILE: signers[n].keyFile,
        HEALTH_PORT: String(signers[n].healthPort),
      }),
    startProver: () => start("prover", "prover", ["--datadir", join(data, "prover"), "--prover.port", proverPort]),
    startSequencer(custody = "") {
      const ports = ["--http.port", port, "--p2p.port", 0, "--replication.port", 0];
      const argv = [
        ...ports,
        "--batch_time",
        3_600_000,
        "--bridge.start-height",
        START_HEIGHT,
        "--prover.address",
        `http://127.0.0.1:${proverPort}`,
      ];
      return start("sequencer", "sequencer", argv, { CUSTODY: custody });
    },
    /** From now on, sequencers and commands have only this key, and a folder of its own. */
    useKey(key: Uint8Array) {
      env.PRIVATE_KEY = toHex(key);
      env.ETHREX_DATADIR = join(data, key === KEY ? "sequencer" : "new-sequencer");
    },
    /** Starts a node that follows Bitcoin alone. Resolves with a function that asks it. */
    async startNode() {
      const port = await freePort();
      const argv = ["--from-bitcoin", "--from-height", START_HEIGHT, "--http.port", port, "--authrpc.port", 0];
      await start("node", "node", [...argv, "--datadir", join(data, "node")]);
      const node = peerAt("node", () => ({ host: "127.0.0.1", port }));
      return (method: string, ...params: unknown[]) => node.call(method, ...params).catch(() => undefined);
    },
    /** Leaves only Bitcoin's node, and the signers' keys. */
    async loseAllData() {
      await kill(...running.keys());
      await rm(data, { recursive: true });
    },
    /** Pays in a transaction of its own, and resolves once the rollup has credited it. In BTC. */
    async deposit(amount: number, to = account) {
      const { address } = await mineUntil(
        () => operator("bridge"),
        (status) => status?.address !== undefined,
      );
      await bitcoin.ask("send", [{ [address]: amount }, { data: to.slice(2) }]);
      await mineUntil(
        () => ask("eth_getBalance", to, "latest"),
        (balance) => Number(balance) > 0,
      );
      await operator("end-batch");
      return address;
    },
    /** Withdraws 0.1 BTC to a new address. Resolves with it, once the sequencer has the transaction. */
    async withdraw() {
      const home = await bitcoin.ask("getnewaddress");
      const nonce = BigInt(await mineUntil(() => ask("eth_getTransactionCount", account, "latest"), Boolean));
      const encoded = signedBy(user.privateKey, { chainId: 4242n, nonce, ...withdrawalCall(10n ** 17n, home) });
      await mineUntil(() => ask("eth_sendRawTransaction", toHex(encoded)), Boolean);
      await operator("end-batch");
      return home;
    },
    /** Resolves with the BTC at this address, once there are any. */
    received: (address: string) => mineUntil(() => bitcoin.ask("getreceivedbyaddress", address, 2), Boolean),
    async [Symbol.asyncDispose]() {
      await kill(...running.keys());
      await bitcoin.stop();
      await rm(dir, { recursive: true });
    },
  };
}
