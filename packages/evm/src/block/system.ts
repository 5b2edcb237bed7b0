/** The protocol's own steps around a block's transactions: system calls, withdrawals and EIP-7685 requests. */

import { sha256 } from "@noble/hashes/sha2.js";
import { areEqual, concat, EMPTY } from "../bytes/bytes.ts";
import { fromHex, toHex } from "../bytes/hex.ts";
import { toInteger } from "../bytes/integers.ts";
import { EMPTY_CODE_HASH } from "../crypto/keccak.ts";
import { EvmError } from "../errors.ts";
import type { AccountOverride, Machine } from "../execute/machine.ts";
import type { ChainRules } from "../forks/rules.ts";
import type { Address, Bytes, Hash, Log } from "../types.ts";
import type { Withdrawal } from "./block.ts";
import { commonContracts, systemContracts } from "./contracts.ts";
import type { Header } from "./header.ts";

type Caller = Pick<Machine, "systemCall" | "startCalls" | "account" | "setAccount">;
type Collector = Pick<Machine, "systemCall" | "account">;

/** Makes the system calls before a block's first transaction, which store the parent hash and the beacon root. */
export function startBlock(machine: Caller, header: Header, rules: ChainRules): void {
  if (rules.pragueBlock !== undefined && header.number === rules.pragueBlock) deployPrague(machine);
  if (rules.isCancun && header.parentBeaconBlockRoot)
    machine.systemCall(systemContracts.beaconRoots, header.parentBeaconBlockRoot);
  if (rules.isPrague) machine.systemCall(systemContracts.history, header.parentHash);
  for (const { to, data } of machine.startCalls ?? []) machine.systemCall(to, data);
}

/** On Ethereum, users deployed these before the fork. A chain that schedules it must not halt because nobody did. */
function deployPrague(machine: Caller): void {
  const { history, withdrawalRequests, consolidationRequests } = systemContracts;
  for (const address of [history, withdrawalRequests, consolidationRequests]) {
    const code = fromHex(commonContracts[toHex(address)]?.code as string);
    if (!hasCode(machine, address)) setAccount(machine, { address, nonce: 1n, code });
  }
}

export function setAccount(machine: Pick<Machine, "setAccount">, account: AccountOverride): void {
  if (!machine.setAccount) throw new TypeError("A chain that schedules rules needs a machine with setAccount.");
  machine.setAccount(account);
}

const hasCode = (machine: Pick<Machine, "account">, address: Address): boolean =>
  !areEqual(machine.account(address)?.codeHash ?? EMPTY_CODE_HASH, EMPTY_CODE_HASH);

/** Pays withdrawals from the beacon chain (EIP-4895). */
export function payWithdrawals(machine: Pick<Machine, "addBalance">, withdrawals: readonly Withdrawal[]): void {
  for (const { address, amount } of withdrawals) machine.addBalance(address, amount * 1_000_000_000n); // From gwei.
}

/**
 * Collects the block's requests to the beacon chain (EIP-7685) after its last transaction. Each consists of a type byte
 * and data; those without data are left out. Throws `invalid-block` if a contract that every such chain must have is
 * missing or fails.
 */
export function collectRequests(
  machine: Collector,
  logs: readonly Log[],
  depositContract: Address | undefined,
): readonly Bytes[] {
  const call = (contract: Address): Bytes => {
    if (!hasCode(machine, contract))
      throw new EvmError(
        "invalid-block",
        `The system contract ${toHex(contract)} is missing. Put it into the genesis.`,
      );
    const { status, output } = machine.systemCall(contract, EMPTY);
    if (status === 0) throw new EvmError("invalid-block", `The system contract ${toHex(contract)} failed.`);
    return output;
  };
  const deposits = concat(
    ...logs.filter((log) => isDeposit(log, depositContract)).map(({ data }) => readDeposit(data)),
  );
  return [deposits, call(systemContracts.withdrawalRequests), call(systemContracts.consolidationRequests)].flatMap(
    (data, type) => (data.length === 0 ? [] : [concat(Uint8Array.of(type), data)]),
  );
}

/** Returns the header's `requestsHash`. */
export const requestsHashOf = (requests: readonly Bytes[]): Hash =>
  sha256(concat(...requests.map((request) => sha256(request))));

/** The topic of `DepositEvent(bytes,bytes,bytes,bytes,bytes)`. */
const DEPOSIT_TOPIC = "0x649bbc62d0e31342afea4e5cd82d4049e7e1ee912fc0889aa790803be39038c5";

const isDeposit = ({ address, topics }: Log, contract: Address | undefined): boolean =>
  contract !== undefined &&
  toHex(address) === toHex(contract) &&
  topics[0] !== undefined &&
  toHex(topics[0]) === DEPOSIT_TOPIC;

/** Offset and length of each field in the event: public key, credentials, amount, signature, index (EIP-6110). */
const depositParts = [
  [160, 48],
  [256, 32],
  [320, 8],
  [384, 96],
  [512, 8],
] as const;

function readDeposit(data: Bytes): Bytes {
  const isWellFormed =
    data.length === 576 &&
    depositParts.every(([at, length], i) => {
      const [offset, size] = [data.subarray(i * 32, i * 32 + 32), data.subarray(at, at + 32)];
      return toInteger(offset) === BigInt(at) && toInteger(size) === BigInt(length);
    });
  if (!isWellFormed) throw new EvmError("invalid-block", "A deposit event has another form than that of EIP-6110.");
  return concat(...depositParts.map(([at, length]) => data.subarray(at + 32, at + 32 + length)));
}
