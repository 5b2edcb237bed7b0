/**
 * @format mezo: `rules:N` in a block's `extraData`
 * Validators signal in their blocks how many hardfork rules they support, like miners under BIP 9. So any node can tell
 * which validators are ready for a rule, without connecting to each.
 * @since 0.2.0: the signal. Older releases leave the field empty, and accept any value.
 */
import { type ChainReader, type Header, listRules, type RuleStatus, toHex } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import { RULE_NAMES } from "../precompiles/rules.ts";
import { validatorPoolAt } from "./validators.ts";

export const RULES_SIGNAL: Uint8Array = new TextEncoder().encode(`rules:${RULE_NAMES.length}`);

/** The answer of `mezo_rules`. */
export interface RulesReport {
  readonly height: number;
  readonly rules: readonly RuleStatus[];
  readonly validators: readonly ValidatorSignal[];
}

export interface ValidatorSignal {
  readonly operator: string;
  readonly moniker: string;
  /** It has the rules with a number below this. Null if it has proposed no recent block. */
  readonly knownRules: number | null;
}

/** Validators propose in turn. One that has missed this many turns is down, and may come back with any version. */
const TURNS = 3;

export function rulesReport(chain: ChainReader): RulesReport {
  const { latest } = chain.heads();
  const [head, state] = [chain.header(latest), chain.state(latest)];
  if (!head || !state) throw new MezoError("missing", "the state of the newest block is not available");
  const validators = validatorPoolAt(state).validators.all();
  const signals = new Map<string, number>();
  let header: Header | undefined = head;
  for (let left = TURNS * validators.length; header && left > 0; left--, header = chain.header(header.parentHash))
    if (!signals.has(toHex(header.coinbase))) signals.set(toHex(header.coinbase), signalOf(header));
  return {
    height: Number(head.number),
    rules: listRules(chain.forks, head),
    validators: validators.map(({ operator, description: { moniker } }) => ({
      operator: toHex(operator),
      moniker,
      knownRules: signals.get(toHex(operator)) ?? null,
    })),
  };
}

const signalOf = ({ extraData }: Header): number =>
  Number(/^rules:(\d\d?)$/.exec(Buffer.from(extraData).toString())?.[1] ?? 0);
