/** Decides what a validator reports in its vote about the bridge's contract; see `ContractRecord`. */
import { areEqual, type Bytes, fromHex, type StateReader, toHex } from "@coracle/evm";
import type { SignerWatch } from "../bridge/signer-watch.ts";
import { assetsBridge } from "../precompiles/assets-bridge/assets-bridge.ts";
import { slotsAfter } from "../precompiles/storage.ts";
import { ContractRecord, encodeFacts } from "../precompiles/validator-pool/contract-record.ts";
import { bridgeStateAt, bridgeValidators } from "./minting.ts";
import { validatorPoolAt } from "./validators.ts";

/** Returns undefined if the record is up to date, or the contract has yet to follow the pool. */
export function factsToReport(
  state: StateReader,
  contract: string | undefined,
  signers: SignerWatch["stable"],
): Bytes | undefined {
  // Until the first deposit, a wrong contract can still be replaced.
  if (!contract || !signers || bridgeStateAt(state).minted.number === 0n) return undefined;
  const { accounts, threshold, isFixed } = signers;
  const privileged = bridgeValidators(state).map(({ operator }) => toHex(operator));
  if (!isFixed && privileged.sort().join() !== accounts.join()) return undefined;
  const pool = validatorPoolAt(state);
  const areSigners = pool.validators.operators().map((operator) => accounts.includes(toHex(operator)));
  const facts = encodeFacts({ address: fromHex(contract), isFixed, threshold, signers: areSigners });
  const recorded = new ContractRecord(slotsAfter(state, assetsBridge.address), pool).read();
  return recorded && areEqual(encodeFacts(recorded), facts) ? undefined : facts;
}
