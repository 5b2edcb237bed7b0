/** Adds information for operators to the log: the names of validators, and who misses blocks. */
import type { BftLogger, StoredBlock } from "@coracle/bft";
import type { Logger } from "@coracle/pod";
import { hex } from "@scure/base";
import { validatorAddress } from "../comet/format/encodings.ts";
import type { Genesis } from "../genesis/types.ts";
import { consensusKey } from "../keys/bech32.ts";
import { MissedBlockTracker } from "./missed-blocks.ts";

export type NameOf = (publicKey: string) => string;

/**
 * Returns names by public key. The genesis has no names for validators that joined later, so these are shown with their
 * address.
 */
export function namesIn({ app_state }: Genesis): NameOf {
  const names = new Map(
    app_state.poa.validators.map(({ cons_pub_key_bech32, description }) => [
      hex.encode(consensusKey(cons_pub_key_bech32)),
      description.moniker,
    ]),
  );
  return (publicKey) => names.get(publicKey) || validatorAddress(publicKey);
}

/** Fields in the log of consensus that contain one or more public keys. */
const PUBLIC_KEY_FIELDS = ["validator", "proposer", "silent"];

export function consensusLogger(logger: Logger, nameOf: NameOf): BftLogger {
  const withNames = (fields: object) =>
    Object.fromEntries(
      Object.entries(fields).map(([name, value]: [string, unknown]) => {
        if (!PUBLIC_KEY_FIELDS.includes(name)) return [name, value];
        return [name, Array.isArray(value) ? value.map(nameOf) : nameOf(String(value))];
      }),
    );
  return {
    info: (fields, message) => logger.info(message, withNames(fields)),
    warn: (fields, message) => logger.warn(message, withNames(fields)),
  };
}

/**
 * Returns a function that must be called with each block in order. Each block contains the signatures for the one
 * before it.
 */
export function logMissedBlocks(logger: BftLogger): (stored: StoredBlock) => void {
  const tracker = new MissedBlockTracker();
  return ({ block: { lastCommit }, before }) => {
    if (!lastCommit) return;
    const { height } = lastCommit;
    for (const { validator, missed, isBack } of tracker.take(before.lastValidators, lastCommit.signatures))
      if (isBack) logger.info({ validator, height, missed }, "a validator signs again");
      else logger.warn({ validator, height, missed }, "a validator misses blocks");
  };
}
