/** The largest and slowest valid JSON-RPC requests, with which `coracle drill --fault heavy` stresses a node. */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { fromHex, toHex } from "../bytes/hex.ts";
import { addressOfKey } from "../crypto/signature.ts";
import { MAX_TRANSACTION_GAS } from "../forks/rules.ts";
import { signTransaction } from "../transaction/codec.ts";
import { callAt, type PeerAddress } from "./peer.ts";

const TIMEOUT_MS = 120_000;
const POLL_MS = 250;
const GWEI = 10n ** 9n;
/** The pool takes transactions of up to 128 KiB. */
const DATA_BYTES = 127 << 10;

const WORD_32 = "20".padStart(64, "0");
/** Init code that calls MODEXP on three numbers of 32 bytes until its gas is gone. */
const MODEXP_LOOP = `0x6100c06100175f395b5f5f6100c05f60055afa50600856${WORD_32.repeat(3)}${"ff".repeat(31)}fd${"ff".repeat(63)}fe`;

type Fail = (message: string) => Error;

export class HeavyCalls {
  readonly #key = new Uint8Array(randomBytes(32));
  readonly #address: PeerAddress;
  readonly #chainId: bigint;
  readonly #fail: Fail;
  #nonce = 0n;
  /** The sender's address. The caller must fund it with ten coins. */
  readonly payer = toHex(addressOfKey(this.#key));

  /** `fail` makes the error for a transaction that is refused or gets into no block. */
  constructor(address: PeerAddress, chainId: bigint, fail: Fail) {
    this.#address = address;
    this.#chainId = chainId;
    this.#fail = fail;
  }

  /** A query may be answered with an error that names a limit, but it must be answered. */
  readonly requests = [
    { name: "a transaction that uses all the gas that it may", send: () => this.#burnGas() },
    { name: "a transaction of 127 KiB", send: () => this.#sendData() },
    { name: "eth_call of an endless loop", send: () => this.#call("eth_call", { data: MODEXP_LOOP }, "latest") },
    {
      name: "debug_traceCall of an endless loop",
      send: () => this.#call("debug_traceCall", { data: MODEXP_LOOP }, "latest", { enableMemory: true }),
    },
    { name: "eth_getLogs of the whole chain", send: () => this.#call("eth_getLogs", { fromBlock: "0x0" }) },
  ];

  async isFunded(): Promise<boolean> {
    const { result } = await this.#call<string>("eth_getBalance", this.payer, "latest");
    return BigInt(result ?? 0) > 0n;
  }

  async #burnGas(): Promise<void> {
    const { result } = await this.#call<{ gasLimit: string }>("eth_getBlockByNumber", "latest", false);
    const blockGasLimit = BigInt(result?.gasLimit ?? MAX_TRANSACTION_GAS);
    const call = { data: fromHex(MODEXP_LOOP) };
    const first = await this.#submit(call, blockGasLimit);
    await this.#waitForInclusion(
      first.error && blockGasLimit > MAX_TRANSACTION_GAS ? await this.#submit(call, MAX_TRANSACTION_GAS) : first,
    );
  }

  async #sendData(): Promise<void> {
    const call = { to: randomBytes(20), data: randomBytes(DATA_BYTES) };
    await this.#waitForInclusion(await this.#submit(call, 21_000n + 40n * BigInt(DATA_BYTES)));
  }

  /** The tip is above that of the drill's payments, which would otherwise leave no block enough room. */
  #submit(call: { readonly to?: Uint8Array; readonly data: Uint8Array }, gasLimit: bigint) {
    const fees = { maxPriorityFeePerGas: 11n * GWEI, maxFeePerGas: 50n * GWEI, gasLimit };
    const fields = { type: 2, chainId: this.#chainId, nonce: this.#nonce, value: 0n, accessList: [] } as const;
    const { encoded } = signTransaction({ ...fields, ...fees, to: call.to, data: call.data }, this.#key);
    return this.#call<string>("eth_sendRawTransaction", toHex(encoded));
  }

  async #waitForInclusion({ result: hash, error }: Awaited<ReturnType<typeof callAt<string>>>): Promise<void> {
    if (!hash) throw this.#fail(`it was refused: ${error?.message}`);
    this.#nonce++;
    for (const until = performance.now() + TIMEOUT_MS; performance.now() < until; await delay(POLL_MS))
      if ((await this.#call("eth_getTransactionReceipt", hash)).result) return;
    throw this.#fail(`it is in no block after ${TIMEOUT_MS / 1000} s`);
  }

  #call<T>(method: string, ...params: readonly unknown[]) {
    return callAt<T>(this.#address, method, params, TIMEOUT_MS);
  }
}
