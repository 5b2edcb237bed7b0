/** Creates the leader's bridge task with the stored multisig addresses (vaults), or else with the sequencers' key. */
import { setImmediate } from "node:timers/promises";
import { type BridgeOptions, type CustodyConfig, createBridge } from "../bridge/task.ts";
import { MojaveError } from "../errors.ts";
import { sealingOf } from "../leader/rotation.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { policyIn, postsDataAfter } from "../records/policy.ts";
import type { RemoteSigner } from "./protocol.ts";
import { custodyChange, custodyIn } from "./record.ts";
import { sealRequest } from "./request-seal.ts";
import { MAX_VAULT_INPUTS, parseCustody } from "./setting.ts";
import { openVaults } from "./vaults.ts";

export interface CustodyBridgeOptions extends Omit<BridgeOptions, "custody"> {
  /** The signers of all vaults. */
  readonly signers: () => readonly RemoteSigner[];
  /**
   * Called before each round. Resolves with the value of CUSTODY (the list of vaults) to record, or undefined to keep
   * the recorded one. While it rejects, the bridge does not run.
   */
  readonly wanted?: ((term: Term) => Promise<string | undefined>) | undefined;
}

const SIGN_TIMEOUT_MS = 30_000;
const NO_DATA =
  "CUSTODY needs the blocks' data on Bitcoin, since signers derive the rollup from it. The bridge waits: set BITCOIN_DATA=true";

export function createCustodyBridge(options: CustodyBridgeOptions): LeaderTask {
  const { wanted, hasOlderStandby, maxInputs = MAX_VAULT_INPUTS } = options;
  /** A cache of the parsed CUSTODY and its vaults, for each term. */
  const opened = new WeakMap<Term, CustodyConfig & { readonly text: string }>();

  async function custody(term: Term, chain: string): Promise<CustodyConfig | undefined> {
    const { records, record, key, signal, logger } = term;
    const next = await wanted?.(term);
    if ((next ?? custodyIn(records)) !== undefined && !postsDataAfter(policyIn(records), term.chain.head.number))
      throw new MojaveError("config", NO_DATA);
    if (next !== undefined && next !== custodyIn(records)) {
      // If an older standby took over, it would give out the address of the sequencers' key again.
      if (hasOlderStandby?.())
        throw new MojaveError("refused", "CUSTODY takes effect once all sequencers are upgraded");
      await record([custodyChange(records, next, chain)]);
      logger.info("the vaults have changed", { custody: next });
    }
    const text = custodyIn(records);
    if (text === undefined) return undefined;
    if (opened.get(term)?.text !== text) {
      const { fromHeight, vaults: list } = parseCustody(text, chain);
      const yieldNow = () => setImmediate(undefined, { signal });
      const signers = () => options.signers().map((signer) => withSeals(signer, term));
      const vaults = openVaults({ list, signers, sequencersKey: key, timeoutMs: SIGN_TIMEOUT_MS, yieldNow, signal });
      // If the first vault is a multisig, its signers refuse mints made before validation against Bitcoin is on.
      const requiresChecks = list[0].quorum !== undefined;
      opened.set(term, { text, vaults, maxInputs, startHeight: fromHeight, requiresChecks });
    }
    return opened.get(term);
  }

  return createBridge({ ...options, custody });
}

const withSeals = (signer: RemoteSigner, term: Term): RemoteSigner => ({
  name: signer.name,
  sign: (request, signal) => signer.sign(sealRequest(request, term.chain.reader.chainId, sealingOf(term)), signal),
});
