/** What the first leader records before anything else: the sequencers' key, the defaults, and a test network's coins. */
import { addressOfKey, type Bytes, fromInteger, randomAccounts, toHex } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import { newestKey } from "../leader/rotation.ts";
import { encodeMint, origins } from "../records/mints.ts";
import { recordNames } from "../records/names.ts";
import { DEFAULT_POLICY, policyChange } from "../records/policy.ts";
import type { RecordChange, Records } from "../records/records.ts";

const GWEI_IN_COIN = 1_000_000_000n;
/**
 * EIP-7825's cap. Blocks end between transactions when their time is up, so this bounds how late one can be.
 * @limit mojave: a transaction's gas (`MAX_TRANSACTION_GAS`) | the leader refuses the transaction, even if
 * `eth_estimateGas` suggested that much gas
 */
const MAX_TRANSACTION_GAS = 2n ** 24n;

export const firstRecords = (key: Bytes): readonly RecordChange[] => [
  [recordNames.key, key],
  [recordNames.maxTransactionGas, fromInteger(MAX_TRANSACTION_GAS)],
  policyChange(DEFAULT_POLICY),
];

export interface BootstrapOptions {
  readonly records: Records;
  readonly record: (changes: readonly RecordChange[]) => Promise<void>;
  /** The key from the Secret. Undefined if the Secret is empty. */
  readonly configuredKey: Bytes | undefined;
  readonly testCoins: bigint;
  readonly logger: Logger;
}

/** Resolves with the rollup's first key, by which nodes identify it. It seals blocks until it is rotated. */
export async function sequencersKey(options: BootstrapOptions): Promise<Bytes> {
  const { records, record, configuredKey, testCoins, logger } = options;
  const known = records.get(recordNames.key);
  if (known) {
    const newest = newestKey(records) ?? known;
    if (configuredKey && !Buffer.from(newest).equals(configuredKey))
      logger.warn("not using the private key in the Secret: this rollup has another one, which nodes know", {
        account: toHex(addressOfKey(newest)),
      });
    return known;
  }
  const key = configuredKey ?? (randomAccounts(1)[0]?.privateKey as Bytes);
  const to = addressOfKey(key);
  const coins = encodeMint({ origin: origins.testCoins, to, gwei: testCoins * GWEI_IN_COIN, source: "" });
  await record([...firstRecords(key), ...(testCoins > 0n ? [[recordNames.mint(0n), coins] as const] : [])]);
  logger.info(configuredKey ? "the rollup begins with the Secret's key" : "the rollup begins with a new key", {
    account: toHex(to),
  });
  return key;
}
