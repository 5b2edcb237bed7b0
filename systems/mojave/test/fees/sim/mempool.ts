/**
 * Bitcoin with the mempool policy of Bitcoin Core 27 to 30 (doc/policy/mempool-replacements.md and mempool-limits.md):
 * replacement, limits on ancestors and descendants with their carve-outs, eviction by descendant score, and mining by
 * ancestor fee rate. Everybody else's transactions are one number: the rate below which a block has no room.
 */
import type { Bytes } from "@coracle/evm";
import { type Outpoint, outpointOf, readTransaction } from "../../../src/bitcoin/block.ts";
import { Network, type Sent } from "../../bridge/sim/bitcoin.ts";

const MAX_COUNT = 25;
const MAX_SIZE = 101_000;
const CARVE_OUT_SIZE = 10_000;
const MAX_REPLACED = 100;
const MAX_RATE = 10_000;

const feesOf = (all: readonly Sent[]) => all.reduce((sum, { fee }) => sum + Number(fee), 0);
const sizeOf = (all: readonly Sent[]) => all.reduce((sum, { size }) => sum + size, 0);
const rateOf = (all: readonly Sent[]) => feesOf(all) / sizeOf(all);

/** Parents come before their children in a pool. Both lists include what they begin with. */
function ancestorsIn(pool: readonly Sent[], sent: Sent): Sent[] {
  const found = [sent];
  const ids = new Set(sent.inputs.map(({ txid }) => txid));
  for (const other of pool.toReversed()) {
    if (!ids.has(other.id)) continue;
    found.unshift(other);
    for (const { txid } of other.inputs) ids.add(txid);
  }
  return found;
}

function descendantsIn(pool: readonly Sent[], roots: readonly Sent[]): Sent[] {
  const ids = new Set(roots.map(({ id }) => id));
  return pool.filter(({ id, inputs }) => ids.has(id) || (inputs.some(({ txid }) => ids.has(txid)) && ids.add(id)));
}

function exceedsLimits(pool: readonly Sent[], sent: Sent): boolean {
  const family = ancestorsIn(pool, sent);
  const extra = Number(family.length === 2 && sent.size <= CARVE_OUT_SIZE);
  const isFull = (ancestor: Sent) => {
    const all = [...descendantsIn(pool, [ancestor]), sent];
    return all.length > MAX_COUNT + extra || sizeOf(all) > MAX_SIZE + extra * CARVE_OUT_SIZE;
  };
  const roots = family
    .slice(0, -1)
    .filter(({ inputs }) => !family.some(({ id }) => inputs.some(({ txid }) => txid === id)));
  return family.length > MAX_COUNT || sizeOf(family) > MAX_SIZE || roots.some(isFull);
}

export class PolicyNetwork extends Network {
  /** `minrelaytxfee` and `incrementalrelayfee`, and `mempoolminfee`. */
  relayRate = 1;
  poolRate = 0;
  readonly #enteredAt = new Map<Sent, number>();

  override keep(raw: Bytes): Sent {
    const transaction = readTransaction(raw);
    const { id, inputs, outputs } = transaction;
    const known = this.seen.get(id);
    if (known) return known;
    const had = inputs.reduce((sum, { txid, index }) => sum + (this.seen.get(txid)?.outputs[index]?.value ?? 0n), 0n);
    const items = inputs.flatMap(({ witness }) => witness);
    const witness = items.reduce((sum, { length }) => sum + length + (length < 0xfd ? 1 : 3), 2 + inputs.length);
    const fee = outputs.reduce((rest, { value }) => rest - value, had);
    const sent = { ...transaction, spends: inputs.map(outpointOf), fee, size: Math.ceil(raw.length - 0.75 * witness) };
    this.seen.set(id, sent);
    return sent;
  }

  override send(raw: Bytes): string | undefined {
    return this.accept(this.keep(raw));
  }

  accept(sent: Sent): string | undefined {
    const { coins } = this.tip;
    if (this.pool.includes(sent) || sent.outputs.some((_, index) => coins.has(`${sent.id}:${index}`))) return undefined;
    if (sent.outputs.some(({ value, script }) => value < 294n && script[0] !== 0x6a)) return "dust";
    const conflicts = this.pool.filter(({ spends }) => spends.some((outpoint) => sent.spends.includes(outpoint)));
    const evicted = descendantsIn(this.pool, conflicts);
    const rest = this.pool.filter((other) => !evicted.includes(other));
    const parents = sent.spends.filter((outpoint) => !coins.has(outpoint)).map((outpoint) => outpoint.slice(0, 64));
    if (!parents.every((parent) => rest.some(({ id }) => id === parent))) return "bad-txns-inputs-missingorspent";
    const rate = rateOf([sent]);
    if (rate < this.relayRate) return "min relay fee not met";
    if (rate < this.poolRate) return "mempool min fee not met";
    if (rate > MAX_RATE) return "max-fee-exceeded";
    if (exceedsLimits(conflicts.length === 1 ? rest : this.pool, sent)) return "too-long-mempool-chain";
    if (conflicts.length > 0) {
      const isOld = (parent: string) => conflicts.some(({ inputs }) => inputs.some(({ txid }) => txid === parent));
      if (conflicts.some((other) => rateOf([other]) >= rate)) return "insufficient fee";
      if (evicted.length > MAX_REPLACED) return "too many potential replacements";
      if (!parents.every(isOld)) return "replacement-adds-unconfirmed";
      if (Number(sent.fee) < feesOf(evicted) + this.relayRate * sent.size) return "insufficient fee";
    }
    this.pool = [...rest, sent];
    this.#enteredAt.set(sent, this.chain.length);
    return undefined;
  }

  /** The rate at which miners see it. */
  scoreOf(sent: Sent): number {
    return Math.min(rateOf([sent]), rateOf(ancestorsIn(this.pool, sent)));
  }

  spenderOf(outpoint: Outpoint) {
    const name = outpointOf(outpoint);
    const sent = this.pool.find(({ spends }) => spends.includes(name));
    if (!sent) return undefined;
    const descendantFees = BigInt(feesOf(descendantsIn(this.pool, [sent])));
    const missedBlocks = this.chain.length - (this.#enteredAt.get(sent) ?? 0);
    return { raw: sent.bytes, fee: sent.fee, size: sent.size, descendantFees, missedBlocks };
  }

  /** Returns the number of evicted transactions. */
  trim(): number {
    const isCheap = (sent: Sent) =>
      rateOf([sent]) < this.poolRate && rateOf(descendantsIn(this.pool, [sent])) < this.poolRate;
    const cheap = this.pool.findLast(isCheap);
    if (!cheap) return 0;
    const evicted = descendantsIn(this.pool, [cheap]);
    this.pool = this.pool.filter((sent) => !evicted.includes(sent));
    return evicted.length + this.trim();
  }

  mineAt(rate: number): void {
    const taken: Sent[] = [];
    for (;;) {
      const next = this.pool.find((sent) => rateOf([sent]) >= rate && this.scoreOf(sent) >= rate);
      if (!next) break;
      taken.push(...ancestorsIn(this.pool, next));
      this.pool = this.pool.filter((sent) => !taken.includes(sent));
    }
    const rest = this.pool;
    this.pool = taken;
    this.mine(0);
    this.pool = rest;
  }

  /** The transactions of the last block return to the mempool, before those that are there. */
  undoBlock(): void {
    this.pool = [...this.tip.transactions, ...this.pool];
    this.chain = this.chain.slice(0, -1);
    for (const sent of this.pool) this.#enteredAt.set(sent, this.chain.length);
  }
}
