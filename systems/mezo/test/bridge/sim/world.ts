/**
 * mezo's bridge between models of its two chains. A step is one block of each. The sidecar and the validators' watches
 * are the product's; consensus, the precompile's books and the contract are models.
 */
import { setImmediate as settle } from "node:timers/promises";
import type { ChainsSnapshot, Direction, Entry } from "@coracle/bridge";
import { type BridgeFault, type BridgeWorld, type Loss, simulate } from "@coracle/bridge/simulation";
import { fromHex, toHex } from "@coracle/evm";
import type { Random } from "@coracle/sim";
import { agreedLocks } from "../../../src/bridge/agreement.ts";
import { encodeExtension } from "../../../src/bridge/extension.ts";
import type { EthereumIdentity } from "../../../src/bridge/identity.ts";
import type { PayoutJob, TransactionTerms } from "../../../src/bridge/payout-chain.ts";
import type { Withdrawal } from "../../../src/precompiles/assets-bridge/state.ts";
import { BLOCKED, BRIDGE, ETHEREUM_ID, Ethereum, FINALITY, GWEI, scheme, TOKEN } from "./ethereum.ts";
import {
  MAX_FEE,
  MEZO_ID,
  type Mezo,
  type Sidecar,
  type Surroundings,
  startSidecar,
  startValidator,
  sumOf,
  type Validator,
} from "./members.ts";
import { type Conditions, Provider } from "./provider.ts";

const STEP_MS = 12_000;
export const ACCOUNTS = Array.from({ length: 7 }, (_, key) => scheme.accountOf(Uint8Array.of(key)));

const entryOf = ({ sequence, recipient, amount }: Withdrawal): Entry => ({
  id: String(sequence),
  to: toHex(recipient),
  amount,
});
/** No two transfers have the same recipient. */
const isSame = (a: Withdrawal, b: Withdrawal): boolean =>
  a.sequence === b.sequence && a.amount === b.amount && Buffer.compare(a.recipient, b.recipient) === 0;

export class MezoWorld implements BridgeWorld, Surroundings {
  /** Breaches of the promises that are mezo's own. */
  readonly breaches = new Set<string>();
  readonly ethereum: Ethereum;
  mezo: Mezo;
  sidecar: Sidecar;
  isSidecarOld = false;
  nowMs = 1_000_000_000;
  readonly #random: Random;
  readonly #conditions: Conditions;
  /** The nodes that exist, by their accounts, and those of them that don't run. */
  readonly #nodes = new Map<string, Validator>();
  readonly #down = new Set<string>();
  readonly #disks = new Map<string, EthereumIdentity>();
  readonly #backups: Mezo[] = [];
  /** The withdrawals that restores have erased. */
  readonly #erased: Withdrawal[] = [];
  /** A founder that makes blocks, and has no keyring. The others are enough, as long as they all stay. */
  readonly #keyless: string | undefined;
  /** The numbers that even a lagging provider showed as paid when the nodes last started together. */
  #paidBeforeRestore: readonly bigint[] = [];
  #recipients = 0;
  #hasForked = false;
  #hasBeenWrong = false;
  #isStartedWrong = false;

  constructor(random: Random, { count = random.pick([1, 2, 3, 4, 4, 5]), isFirstVersion = !random.chance(0.6) } = {}) {
    this.#random = random;
    const founders = ACCOUNTS.slice(0, count);
    const version = isFirstVersion ? {} : { mezoChainId: MEZO_ID };
    this.#keyless = isFirstVersion && count >= 4 && random.chance(0.5) ? founders[0] : undefined;
    const payoutContract = { chainId: ETHEREUM_ID, token: fromHex(TOKEN), bridge: fromHex(BRIDGE), ...version };
    const ethereum = new Ethereum(payoutContract, founders);
    const onSend = (job: PayoutJob, offer: TransactionTerms) => this.#checkSent(job, offer);
    this.ethereum = ethereum;
    this.#conditions = { ethereum, lost: 0, slow: 0, lagging: 0, maxBlocks: Number.POSITIVE_INFINITY, onSend };
    this.mezo = { credits: [], withdrawals: [], offset: 0n, validators: founders, privileged: founders };
    this.sidecar = this.#startSidecar();
    for (const account of founders) this.start(account);
    this.deposit(random);
  }

  readonly faults: Readonly<Record<string, BridgeFault>> = {
    away: (random) => this.#while({ lost: random.pick([0.1, 1]) }),
    slow: (random) => this.#while({ slow: random.pick([0.3, 1]) }),
    lagging: (random) => this.#while({ lagging: random.pick([0.3, 1]) }),
    capped: (random) => void this.#while({ maxBlocks: 1 + random.int(10) }),
    shallow: () => void this.#while({ isShallow: true }),
    pruned: (random) => this.#while({ pruned: { before: this.ethereum.head.number, isRefused: random.chance(0.5) } }),
    forked: (random) => {
      this.#hasForked = true;
      return void this.ethereum.fork(1 + random.int(FINALITY), () => random.chance(0.7));
    },
    // Fees don't fall back to where they were, so a payout that is never replaced waits for ever.
    expensive: (random) => {
      const prices = (gwei: number) => ({ baseFee: BigInt(gwei) * GWEI, minTip: BigInt(1 + random.int(3)) * GWEI });
      Object.assign(this.ethereum, prices(random.pick([30, 150, 199, 1000])));
      return () => void Object.assign(this.ethereum, prices(random.pick([10, 30, 180])));
    },
    dropped: () => void this.ethereum.pool.clear(),
    broke: (random) => {
      const { balance } = this.ethereum;
      this.ethereum.balance = random.pick([0n, 200_000n * GWEI]);
      return () => void Object.assign(this.ethereum, { balance });
    },
    wrong: (random) => {
      const isRestarted = random.chance(0.5);
      const end = this.#while({ ethereum: this.#otherEthereum(random) });
      if (isRestarted) this.restartSidecar();
      // An operator restarts a sidecar that has begun with the wrong Ethereum.
      return () => void [end(), (isRestarted || this.#isStartedWrong) && this.restartSidecar()];
    },
    restart: (random) => {
      if (random.chance(0.6)) this.restartSidecar();
      for (const account of [...this.#nodes.keys()]) if (random.chance(0.5)) this.start(account);
      return undefined;
    },
    down: (random) => {
      const account = random.pick([...this.#nodes.keys()]);
      this.#down.add(account);
      return () => void [this.#down.delete(account), this.#nodes.has(account) && this.start(account)];
    },
    older: () => {
      this.isSidecarOld = this.ethereum.payoutContract.mezoChainId === undefined;
      return () => void Object.assign(this, { isSidecarOld: false });
    },
    flood: (random) => void (random.chance(0.05) && Array.from({ length: 55 }, () => this.burn(1n, BLOCKED))),
    // The owner is dishonest, and cancels payable withdrawals too.
    cancel: () => {
      this.mezo = { ...this.mezo, cancelled: this.mezo.withdrawals.slice(-3) };
      return undefined;
    },
    restore: (random) => void this.#restore(random),
    members: (random) => void Array.from({ length: 1 + random.int(3) }, () => this.#changeMembers(random)),
  };

  deposit(random: Random): void {
    this.ethereum.deposits.push({ to: toHex(this.#recipient(0xde)), amount: BigInt(100 + random.int(1000)) });
  }

  withdraw(random: Random): void {
    this.burn(BigInt(1 + random.int(300)), random.chance(0.1) ? BLOCKED : 0xe7);
  }

  /** `kind` is the first byte of the recipient. */
  burn(amount: bigint, kind: number): void {
    const { credits, withdrawals, offset } = this.mezo;
    if (amount > sumOf(credits) - sumOf(withdrawals)) return;
    const sequence = offset + BigInt(withdrawals.length + 1);
    this.mezo = { ...this.mezo, withdrawals: [...withdrawals, { sequence, recipient: this.#recipient(kind), amount }] };
  }

  async step(random: Random): Promise<void> {
    this.nowMs += STEP_MS;
    this.ethereum.mine();
    if (this.#conditions.ethereum !== this.ethereum) this.#conditions.ethereum.mine();
    for (const provider of this.sidecar.providers) provider.step();
    this.sidecar.follow();
    const running = [...this.#nodes].filter(([account]) => !this.#down.has(account));
    for (const [, { loops }] of running) for (const begin of loops) begin();
    await settle();
    this.#mint(running);
    this.#backups.push(this.mezo);
    this.#checkFinalState();
    // The operator reads the health, and begins a new revision as `coracle restore` does.
    if (running.some(([, { history }]) => history.problem) && random.chance(0.2)) {
      if (this.#erased.length === 0) this.breaches.add("a chain that has lost nothing is said to lack withdrawals");
      this.#resume(this.mezo, BigInt(this.nowMs) * 1000n);
    }
    if (this.sidecar.payouts.problems.some((problem) => problem.includes("pruned")))
      this.breaches.add("the sidecar says that it can't pay, because old logs are deleted");
    if (running.length > 0 && this.mezo.withdrawals.length > 0)
      this.#checkTold(random.pick(running)[1], random.pick(this.mezo.withdrawals));
  }

  snapshot(): ChainsSnapshot {
    const { locks, payouts, held } = this.ethereum.head;
    const { credits, withdrawals } = this.mezo;
    return {
      deposits: locks.map(({ to, amount }, index) => ({ id: String(index + 1), to, amount })),
      credits: credits.map(entryOf),
      withdrawals: withdrawals.map(entryOf),
      payouts: payouts
        .filter(({ amount }) => amount > 0n)
        .map((paid) => ({ ...entryOf(paid), ...(this.#isErased(paid) && { id: `${paid.sequence}*` }) })),
      returns: [],
      held,
      circulating: sumOf(credits) - sumOf(withdrawals),
      unbacked: 0n,
    };
  }

  losses(): readonly Loss[] {
    const lost = this.ethereum.head.payouts.filter((paid) => this.#isErased(paid));
    return lost.map(({ sequence, amount }) => ({ direction: "withdrawal", id: `${sequence}*`, amount }));
  }

  isHopeless(direction: Direction, id: string): boolean {
    const found = this.mezo.withdrawals.find(({ sequence }) => String(sequence) === id);
    if (direction === "deposit" || !found) return false;
    const { held, payouts } = this.ethereum.head;
    const isReused = payouts.some(({ sequence }) => sequence === found.sequence);
    return found.recipient[0] === BLOCKED || isReused || found.amount > held;
  }

  async transfer(direction: Direction, id: string) {
    const { watch, overview } = this.reporter;
    if (direction === "withdrawal") return watch.transfer(BigInt(id));
    const [deposit] = await this.sidecar.deposits.find(id).catch(() => []);
    return deposit && overview.transferOf(deposit);
  }

  health() {
    return this.reporter.overview.health();
  }

  /** The node that people ask. */
  get reporter(): Validator {
    return this.#nodes.get(this.mezo.validators.at(-1) ?? "") as Validator;
  }

  /** Call this at the end. A contract of the second version must come to have the pool's signers. */
  async checkSigners(): Promise<void> {
    const isBehind = () => this.ethereum.head.signers.accounts.join() !== this.mezo.privileged.join();
    if (this.ethereum.payoutContract.mezoChainId === undefined) return;
    for (let step = 0; step < 100 && isBehind(); step++) await this.step(this.#random);
    if (isBehind()) this.breaches.add("the contract's signers have not followed the pool");
  }

  #mint(running: readonly (readonly [string, Validator])[]): void {
    const { validators, privileged, credits } = this.mezo;
    const lastMinted = BigInt(credits.length);
    const voterOf = (publicKey: string) => ({ publicKey, power: 1 });
    const extensions = running
      .filter(([account]) => validators.includes(account))
      .map(([account, { locks }]) => ({ validator: voterOf(account), data: encodeExtension(locks.after(lastMinted)) }));
    const agreed = agreedLocks({ voters: validators.map(voterOf), extensions }, lastMinted, (key) =>
      privileged.includes(key),
    );
    const next = this.mezo.offset + BigInt(this.mezo.withdrawals.length + 1);
    if (agreed.length > 0 && this.#paidBeforeRestore.includes(next))
      this.breaches.add(`deposits are minted although the chain lacks the paid withdrawal ${next}`);
    this.mezo = { ...this.mezo, credits: [...credits, ...agreed] };
  }

  #checkFinalState(): void {
    const { final } = this.sidecar.follower;
    if (!final || this.#hasBeenWrong) return;
    const { locks, held } = this.ethereum.blocks[final.block];
    if (final.sequence !== BigInt(locks.length) || final.tbtcBalance !== held)
      this.breaches.add(`the sidecar has a wrong state for block ${final.block}`);
  }

  #checkTold({ watch, heard }: Validator, withdrawal: Withdrawal): void {
    const isPaid = this.ethereum.final.payouts.some((paid) =>
      heard.isFromOldSidecar ? paid.sequence === withdrawal.sequence : isSame(paid, withdrawal),
    );
    if (!isPaid && watch.transfer(withdrawal.sequence)?.state === "paid")
      this.breaches.add(`withdrawal ${withdrawal.sequence} is shown as paid, and has no final payout`);
  }

  #checkSent(job: PayoutJob, { nonce, maxFee }: TransactionTerms): void {
    if (maxFee > MAX_FEE) this.breaches.add("a fee is above the ceiling");
    // After a restore, any withdrawal may be stuck for lack of coins.
    for (const { sequence, amount } of "payouts" in job && this.#erased.length === 0 ? job.payouts : [])
      if (amount === 0n && this.mezo.withdrawals.find((one) => one.sequence === sequence)?.recipient[0] !== BLOCKED)
        this.breaches.add(`withdrawal ${sequence} is cancelled, although the contract would pay it`);
    // After a fork, the pool has transactions that had been in blocks.
    if (this.#hasForked || this.#hasBeenWrong || !("payouts" in job)) return;
    for (const other of this.ethereum.pool.values())
      if (other.nonce !== nonce && "payouts" in other.job) this.breaches.add("a payout is queued behind another");
  }

  #isErased(paid: Withdrawal): boolean {
    return this.#erased.some((erased) => isSame(erased, paid));
  }

  #recipient(kind: number): Uint8Array {
    const bytes = Buffer.alloc(20, kind);
    bytes.writeUInt32BE(++this.#recipients, 16);
    return bytes;
  }

  #while(changes: Partial<Conditions>): () => void {
    const before = Object.fromEntries(Object.keys(changes).map((name) => [name, this.#conditions[name]]));
    Object.assign(this.#conditions, changes);
    return () => void Object.assign(this.#conditions, before);
  }

  /** It has the same contracts, with more deposits and with other payouts under the same numbers. */
  #otherEthereum(random: Random): Ethereum {
    const { payoutContract, head } = this.ethereum;
    const other = new Ethereum({ ...payoutContract, chainId: ETHEREUM_ID + 1n }, head.signers.accounts);
    const { length } = this.mezo.withdrawals;
    const payout = { recipient: this.#recipient(0), amount: 1n, fingerprint: 2n };
    while (other.head.number < head.number) {
      other.deposits.push({ to: toHex(this.#recipient(0x66)), amount: 666n });
      other.mine();
      const sequence = BigInt(1 + random.int(length + 2));
      other.head.payouts = [...other.head.payouts, { ...payout, sequence, block: other.head.number }];
    }
    this.#hasBeenWrong = true;
    this.#isStartedWrong ||= this.sidecar.follower.final === undefined;
    return other;
  }

  #startSidecar(): Sidecar {
    this.#isStartedWrong = this.#conditions.ethereum !== this.ethereum;
    return startSidecar(
      () => new Provider(this.#conditions, this.#random.fork()),
      () => this.nowMs,
    );
  }

  restartSidecar(): void {
    for (const provider of this.sidecar.providers) provider.close();
    this.sidecar = this.#startSidecar();
  }

  /** Starts a node, or starts it again. `keyring` has the accounts whose keys it has. */
  start(account: string, { keyring = account === this.#keyless ? [] : [account], settled = new Set<string>() } = {}) {
    const record = {
      read: async () => this.#disks.get(account),
      write: async (identity: EthereumIdentity) => void this.#disks.set(account, identity),
    };
    const keys = keyring.map((own) => ACCOUNTS.indexOf(own));
    this.#nodes.set(account, startValidator(this, keys, record, settled));
  }

  /** Without a new revision, numbers are used again. All nodes follow the restored chain, as the guide asks. */
  #restore(random: Random): void {
    const backup = this.#backups.splice(random.int(this.#backups.length + 1))[0];
    if (!backup) return;
    this.#erased.push(...this.mezo.withdrawals.slice(backup.withdrawals.length));
    this.#resume(backup, random.chance(0.5) ? BigInt(this.nowMs) * 1000n : backup.offset);
  }

  #resume(backup: Mezo, offset: bigint): void {
    this.mezo = { ...backup, offset };
    this.#paidBeforeRestore = this.ethereum.blocks.at(-9)?.payouts.map(({ sequence }) => sequence) ?? [];
    for (const account of new Set([...this.#nodes.keys(), ...backup.validators])) this.start(account);
  }

  /** A validator that has left is switched off at once. */
  #changeMembers(random: Random): void {
    const { validators, privileged } = this.mezo;
    const account = random.pick(ACCOUNTS);
    const without = (accounts: readonly string[]) => accounts.filter((other) => other !== account);
    const including = (accounts: readonly string[]) => [...without(accounts), account].sort();
    if (!validators.includes(account)) {
      this.mezo = { ...this.mezo, validators: including(validators), privileged: including(privileged) };
      this.start(account);
    } else if (without(privileged).length > 0) {
      const { watch, pool } = this.#nodes.get(random.pick(validators)) as Validator;
      const mayLeave = watch.signers.leaveRefusal(account, pool()) === undefined;
      if (mayLeave) this.#nodes.delete(account);
      if (mayLeave || random.chance(0.5))
        this.mezo = {
          ...this.mezo,
          privileged: without(privileged),
          ...(mayLeave && { validators: without(validators) }),
        };
    }
  }
}

/** Runs one seed. */
export async function run(seed: number) {
  let world: MezoWorld | undefined;
  const create = (random: Random) => {
    world = new MezoWorld(random);
    return world;
  };
  const result = await simulate(create, { seed });
  if (result.problems.length === 0) await world?.checkSigners();
  return { ...result, problems: [...result.problems, ...(world?.breaches ?? [])] };
}
