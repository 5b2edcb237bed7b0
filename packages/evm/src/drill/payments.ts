/**
 * The load of a drill (a fault-injection run): payments of 1 wei each, from accounts that it creates. Each payment must
 * get into the chain exactly once.
 */
import { randomBytes } from "node:crypto";
import { fromHex, toHex } from "../bytes/hex.ts";
import { addressOfKey } from "../crypto/signature.ts";
import { signTransaction } from "../transaction/codec.ts";
import type { SeenBlock } from "./history.ts";
import { type ChainPeer, quantity } from "./peer.ts";

export interface PaymentOptions {
  readonly chainId: bigint;
  /**
   * Whether the chain promises never to lose a transaction that it has accepted. If so, accepted payments are not sent
   * again, so a lost one stays missing. Otherwise payments that are in no block after a while are sent again, to
   * another node.
   */
  readonly isAnswerFinal?: boolean;
}

const GAS = 21_000n;
const GWEI = 10n ** 9n;
const PAYERS = 4;
/** How many payments of one payer may wait for a block. */
const MAX_WAITING = 10;
/** After this time a payment is sent again, because the node that got it may be gone. */
const RESEND_MS = 5000;
/** How long an accepted payment may wait while blocks are made. */
const TIMEOUT_MS = 20_000;

interface Payment {
  readonly hash: string;
  readonly raw: string;
  sentAt: number;
  acceptedAt?: number;
  block?: SeenBlock;
}

interface Payer {
  readonly privateKey: Uint8Array;
  readonly address: string;
  readonly payments: Payment[];
}

export class Payments {
  readonly #options: PaymentOptions;
  readonly #payee = randomBytes(20);
  readonly #payers: readonly Payer[] = Array.from({ length: PAYERS }, () => {
    const privateKey = new Uint8Array(randomBytes(32));
    return { privateKey, address: toHex(addressOfKey(privateKey)), payments: [] };
  });
  readonly #waiting = new Map<string, Payment>();
  #nextPeer = 0;

  constructor(options: PaymentOptions) {
    this.#options = options;
  }

  /** The payers' addresses. They need coins; 10 are enough for some 40,000 payments. */
  get payers(): readonly string[] {
    return this.#payers.map(({ address }) => address);
  }

  /** Sends each payer `amountWei`. Resolves with the transactions' hashes, without waiting for a block. */
  async fund(key: Uint8Array, amountWei: bigint, peer: ChainPeer, payers = this.payers): Promise<readonly string[]> {
    const from = toHex(addressOfKey(key));
    const nonce = Number(await peer.ask("eth_getTransactionCount", from, "pending")) || 0;
    const funded = payers.map((address, index) => this.#sign(key, nonce + index, fromHex(address), amountWei));
    for (const { encoded } of funded) await peer.ask("eth_sendRawTransaction", toHex(encoded));
    return funded.map(({ hash }) => toHex(hash));
  }

  /** Resends payments that may be lost. If `sendsNew`, also sends new ones, up to `MAX_WAITING` per payer. */
  async send(peers: readonly ChainPeer[], sendsNew: boolean): Promise<void> {
    if (peers.length === 0) return;
    const now = performance.now();
    const due = [...this.#waiting.values()].filter((payment) => this.#mayBeLost(payment, now));
    const fresh = sendsNew ? this.#payers.flatMap((payer) => this.#newPayments(payer)) : [];
    for (const payment of [...due, ...fresh]) {
      payment.sentAt = now;
      this.#waiting.set(payment.hash, payment);
    }
    // Send all payments of one call to the same node, in the order of nonces. Another node would hold later ones back
    // until the earlier ones arrive.
    const peer = peers[this.#nextPeer++ % peers.length] as ChainPeer;
    await Promise.all([...due, ...fresh].map((payment) => this.#sendOne(peer, payment)));
  }

  async #sendOne({ ask: call }: ChainPeer, payment: Payment): Promise<void> {
    if ((await call("eth_sendRawTransaction", payment.raw)) === payment.hash) payment.acceptedAt ??= performance.now();
  }

  #mayBeLost({ sentAt, acceptedAt }: Payment, now: number): boolean {
    return now - sentAt > RESEND_MS && !(this.#options.isAnswerFinal && acceptedAt !== undefined);
  }

  #newPayments({ privateKey, payments }: Payer): readonly Payment[] {
    const waiting = payments.slice(-MAX_WAITING).filter(({ block }) => !block).length;
    return Array.from({ length: MAX_WAITING - waiting }, () => {
      const { encoded, hash } = this.#sign(privateKey, payments.length, this.#payee, 1n);
      const payment = { hash: toHex(hash), raw: toHex(encoded), sentAt: 0 };
      payments.push(payment);
      return payment;
    });
  }

  #sign(privateKey: Uint8Array, nonce: number, to: Uint8Array, value: bigint) {
    const fees = { maxPriorityFeePerGas: 10n * GWEI, maxFeePerGas: 100n * GWEI, gasLimit: GAS };
    const call = { to, value, data: new Uint8Array(), accessList: [] };
    const { chainId } = this.#options;
    return signTransaction({ type: 2, chainId, nonce: BigInt(nonce), ...fees, ...call }, privateKey);
  }

  /** Records that these blocks are final. Their payments must stay on the chain from now on. */
  settle(blocks: readonly SeenBlock[]): void {
    for (const block of blocks)
      for (const hash of block.transactions) {
        const payment = this.#waiting.get(hash);
        if (payment) payment.block = block;
        this.#waiting.delete(hash);
      }
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  get final(): number {
    return this.#payers.reduce((sum, { payments }) => sum + payments.filter(({ block }) => block).length, 0);
  }

  /** Payments that were accepted long ago but are in no block. Later payments of the same payer wait for them. */
  get overdue(): readonly string[] {
    const before = performance.now() - TIMEOUT_MS;
    return [...this.#waiting.values()]
      .filter(({ acceptedAt }) => acceptedAt !== undefined && acceptedAt < before)
      .map(({ hash }) => hash);
  }

  /** Lists how a node's state after block `height` differs from the payments, which must all be final. */
  async problemsAt({ name, ask: call }: ChainPeer, height: number): Promise<readonly string[]> {
    const at = quantity(height);
    const paid = BigInt((await call<string>("eth_getBalance", toHex(this.#payee), at)) ?? -1);
    const nonces = await Promise.all(
      this.#payers.map(async ({ address, payments }) => {
        const nonce = Number(await call("eth_getTransactionCount", address, at));
        return nonce === payments.length ? [] : [`${name} knows ${nonce} of ${payments.length} payments of ${address}`];
      }),
    );
    const sum = BigInt(this.final);
    return [...nonces.flat(), ...(paid === sum ? [] : [`at ${name} the payee has ${paid}, and was paid ${sum}`])];
  }
}
