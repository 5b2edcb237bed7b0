/** Pre-deploys contracts in a genesis file by running their constructors. */
import { toHex, toQuantity } from "../bytes/hex.ts";
import { type Genesis, genesisBlock } from "../chain/genesis.ts";
import { EvmError } from "../errors.ts";
import { createMachine } from "../execute/create-machine.ts";
import type { Machine } from "../execute/machine.ts";
import { MAX_TRANSACTION_GAS } from "../forks/rules.ts";
import { ForkSchedule } from "../forks/schedule.ts";
import { precompiles } from "../precompiles/precompiles.ts";
import type { Draft } from "../state/draft.ts";
import { type GenesisAccount, type GenesisAllocation, genesisChanges } from "../state/genesis.ts";
import { openStateStore } from "../state/store.ts";
import { EMPTY_ROOT } from "../trie/node.ts";
import type { AccountChange, Address, Bytes } from "../types.ts";

/**
 * Returns a genesis that already contains these contracts, so that nobody has to deploy them. Runs their constructors
 * as if `creator`, a new account, had sent one transaction after the other. So the first contract's address is
 * `createdAddress(creator, 0n)`. Nobody needs the creator's key. Throws `invalid-genesis` if a constructor fails or
 * changes an account of the genesis.
 */
export function withContracts(genesis: Genesis, creator: Address, codes: readonly Bytes[]): Genesis {
  const before = openStateStore().draft(EMPTY_ROOT, genesisChanges(genesis.alloc as GenesisAllocation));
  const machine = machineAt(genesis, before, BigInt(codes.length) * MAX_TRANSACTION_GAS);
  for (const [index, data] of codes.entries()) {
    const fees = { gasLimit: MAX_TRANSACTION_GAS, maxFeePerGas: 0n, maxPriorityFeePerGas: 0n };
    const creation = { sender: creator, nonce: BigInt(index), to: undefined, value: 0n, data, ...fees };
    const { error } = machine.transact(creation);
    if (error) throw new EvmError("invalid-genesis", `The constructor of contract ${index} failed: ${error}`);
  }
  const { accounts, codes: stored } = machine.changes();
  const changed = accounts.find(({ address }) => before.reader.account(address));
  if (changed)
    throw new EvmError(
      "invalid-genesis",
      `A constructor changes ${toHex(changed.address)}, which the genesis has already.`,
    );
  const codeOf = new Map(stored.map(({ hash, code }) => [toHex(hash), toHex(code)]));
  const made = accounts.map((change) => [toHex(change.address), toGenesisAccount(change, codeOf)] as const);
  return { ...genesis, alloc: { ...genesis.alloc, ...Object.fromEntries(made) } };
}

/** Creates a machine in the context of the genesis block. */
function machineAt(genesis: Genesis, { root, reader }: Draft, blockGasLimit: bigint): Machine {
  const { header } = genesisBlock(genesis, root);
  const forks = ForkSchedule.from(genesis.config);
  const machine = createMachine({ precompiles });
  const context = {
    chainId: forks.chainId,
    number: 0n,
    timestamp: header.timestamp,
    coinbase: header.coinbase,
    gasLimit: blockGasLimit,
    difficulty: header.difficulty,
    prevRandao: header.mixHash,
    baseFee: 0n,
    blobBaseFee: 0n,
    blockHash: () => new Uint8Array(32),
  };
  machine.begin(context, forks.rulesOf(header), reader);
  return machine;
}

function toGenesisAccount({ account, storage }: AccountChange, codeOf: ReadonlyMap<string, string>): GenesisAccount {
  const code = account && codeOf.get(toHex(account.codeHash));
  const slots = storage.filter(({ value }) => value.length > 0).map(({ key, value }) => [toHex(key), toHex(value)]);
  return {
    balance: toQuantity(account?.balance ?? 0n),
    nonce: toQuantity(account?.nonce ?? 0n),
    ...(code && { code }),
    ...(slots.length > 0 && { storage: Object.fromEntries(slots) }),
  };
}
