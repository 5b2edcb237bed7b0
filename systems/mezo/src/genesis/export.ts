/** Exports a chain's state as the genesis of a new chain. All balances, code, storage and validators are kept. */
import { type Address, type Chain, fromHex, genesisChanges, type StateChanges, toHex } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import { accountBech32, consensusKeyBech32, operatorBech32 } from "../keys/bech32.ts";
import { addresses } from "../precompiles/addresses.ts";
import { NewSlots, slotsAfter } from "../precompiles/storage.ts";
import { privileges, ValidatorPoolState } from "../precompiles/validator-pool/state.ts";
import { nextChainId } from "./consensus-start.ts";
import { protocolContracts, withHardfork } from "./hardfork.ts";
import { type AppState, type Genesis, HARDFORKS, type Hardfork } from "./types.ts";

const address = fromHex(addresses.validatorPool);

/**
 * Every node creates the same file from the same block. `leaving` are validators that will not take part, so that the
 * others can continue without them. `genesis` is the current genesis, whose parameters are kept. `hardfork` may name a
 * later hard fork for the new chain.
 */
export function exportGenesis(
  genesis: Genesis,
  chain: ExportedChain,
  leaving: readonly Address[],
  hardfork = hardforkAtHead(chain),
): Genesis {
  const { head, state } = chain;
  const slots = new NewSlots(slotsAfter(state, address));
  const validatorPool = new ValidatorPoolState(slots);
  for (const operator of leaving) {
    if (!validatorPool.validators.has(operator)) throw new MezoError("usage", `${toHex(operator)} is not a validator.`);
    if (validatorPool.validators.size === 1) throw new MezoError("usage", "A chain needs at least one validator.");
    validatorPool.leave(operator);
  }
  const { accounts, codes } = upgradeOf(hardforkAtHead(chain), hardfork, state);
  const changes = { accounts: [...changesIn(slots, state), ...accounts], codes };
  const { app_state, consensus } = withHardfork(genesis, hardfork);
  const height = Number(head.number);
  const { params } = app_state.feemarket;
  return {
    ...genesis,
    chain_id: nextChainId(genesis.chain_id),
    genesis_time: new Date(Number(head.timestamp) * 1000).toISOString(),
    initial_height: height + 1,
    app_hash: null,
    consensus: { params: consensus.params },
    app_state: {
      ...app_state,
      auth: { ...app_state.auth, accounts: [] },
      bank: { ...app_state.bank, balances: [], supply: [] },
      evm: { ...app_state.evm, state: { height, ...chain.exportState(changes) } },
      feemarket: { ...app_state.feemarket, params: { ...params, base_fee: String(head.baseFeePerGas) } },
      poa: { ...app_state.poa, ...poaOf(validatorPool) },
    },
  };
}

type ExportedChain = Pick<Chain, "head" | "forks" | "state" | "exportState">;

const hardforkAtHead = ({ forks, head }: ExportedChain) => forks.rulesOf(head).fork as Hardfork;

function changesIn(slots: NewSlots, state: ExportedChain["state"]): StateChanges["accounts"] {
  const storage = slots.written.map(([key, value]) => ({ key, value }));
  const account = state.account(address);
  return storage.length === 0 ? [] : [{ address, account, isStorageCleared: false, storage }];
}

/** Adds the system contracts that the later hard fork needs. Coins that were sent to their addresses stay there. */
function upgradeOf(from: Hardfork, to: Hardfork, state: ExportedChain["state"]): StateChanges {
  if (HARDFORKS.indexOf(to) < HARDFORKS.indexOf(from))
    throw new MezoError("usage", `This chain follows ${from}, and its contracts may not work under ${to}.`);
  const { accounts, codes } = genesisChanges(from === "cancun" ? protocolContracts(to) : {});
  return {
    accounts: accounts.map(({ address, account, ...rest }) => {
      const balance = state.account(address)?.balance ?? 0n;
      return { ...rest, address, account: account && { ...account, balance } };
    }),
    codes,
  };
}

function poaOf(
  validatorPool: ValidatorPoolState,
): Pick<AppState["poa"], "owner" | "validators" | "privilege_assignments"> {
  const validators = validatorPool.validators.all();
  const operators = validators.map(({ operator }) => operator);
  return {
    owner: accountBech32(validatorPool.owner.address),
    validators: validators.map(({ operator, publicKey, description: { securityContact, ...texts } }) => ({
      operator_bech32: operatorBech32(operator),
      cons_pub_key_bech32: consensusKeyBech32(publicKey),
      description: { ...texts, security_contact: securityContact },
    })),
    privilege_assignments: [...privileges].flatMap(([id, privilege]) =>
      operators
        .filter((operator) => validatorPool.privileged(id).has(operator))
        .map((operator) => ({ operator_bech32: operatorBech32(operator), privilege })),
    ),
  };
}
