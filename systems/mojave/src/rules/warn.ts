import type { Chain } from "@coracle/evm";
import type { Logger } from "@coracle/pod";

/** Logs it once when the chain schedules a rule that this version lacks, while there is still time to upgrade. */
export function warnOfUnknownRules(chain: Pick<Chain, "forks" | "subscribe">, logger: Logger): void {
  let last: string | undefined;
  chain.subscribe(() => {
    const warning = chain.forks.unknownRule?.message;
    if (warning && warning !== last) logger.warn(warning);
    last = warning;
  });
}
