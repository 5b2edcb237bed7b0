/**
 * The command rules of the user `default`, such as `-flushall`. They are a CONFIG value and not a stored user, so that the
 * environment can give them, and a restore leaves them. Its passwords are the server's, and it has all keys and channels.
 */
import { KvStoreError, messageOf } from "../../errors.ts";
import type { CommandSpec } from "../command.ts";
import { CheckedCall } from "./access.ts";
import type { CommandCatalog } from "./catalog.ts";
import { Selector } from "./selector.ts";

export const DEFAULT_RULES_SETTING = "default-user-rules";

/** What backups, restores, migrations, drills and `kvstore status` send as `default`, and the ways to undo a rule. */
const NEEDED = `acl|setuser config|get config|reset archive snapshot replacement import failover status info clock ping
  cluster|layout cluster|progress client|pause client|unpause client|setname command|info
  select dbsize get set mset del scan type pexpiretime dump function|list`.split(/\s+/);
const COMMAND_RULE = /^([+-].|allcommands$|nocommands$)/i;
const ALREADY_TRUE = /^(|on|~\*|&\*|allkeys|allchannels|sanitize-payload)$/i;
const MAX_RULES_BYTES = 16 * 1024;

export interface DefaultRules {
  /** The shortest form, as it follows `+@all`. */
  readonly text: string;
  /** The commands that are denied, at least with some arguments. */
  readonly restricted: ReadonlySet<string>;
}

const invalid = (why: string): KvStoreError => new KvStoreError("bad-config", why);

/** Throws `bad-config`. */
export function parseDefaultRules(catalog: CommandCatalog, rules: readonly string[]): DefaultRules {
  const selector = new Selector(catalog);
  for (const rule of ["~*", "&*", "+@all"]) selector.apply(rule);
  for (const rule of rules.filter((word) => !ALREADY_TRUE.test(word))) applyRule(selector, rule);
  const text = selector.commandWords.filter((word) => word !== "+@all").join(" ");
  if (text.length > MAX_RULES_BYTES) throw invalid(`the rules of 'default' may have ${MAX_RULES_BYTES / 1024} KiB`);
  const denied = (text === "" ? [] : catalog.names).filter((name) => {
    const args = name.split("|").map((word) => Buffer.from(word));
    return selector.denial(new CheckedCall(catalog.get(name) as CommandSpec, args.slice(1)));
  });
  const needed = denied.filter((name) => NEEDED.includes(name) || NEEDED.includes(commandOf(name)));
  const remedy = new Set(needed.map((name) => `+${NEEDED.includes(name) ? name : commandOf(name)}`));
  if (remedy.size > 0)
    throw invalid(
      `the user 'default' must keep the commands that backups and kvstore's tools need; append ${[...remedy].join(" ")}`,
    );
  return { text, restricted: new Set(denied.map(commandOf)) };
}

const commandOf = (fullName: string): string => fullName.split("|")[0] as string;

function applyRule(selector: Selector, rule: string): void {
  // The rule is not quoted, since it may be a password.
  if (!COMMAND_RULE.test(rule) || /\s/.test(rule))
    throw invalid(
      "the user 'default' only takes rules for commands, such as -flushall, and has the passwords that the server was started with; make other users",
    );
  try {
    selector.apply(rule);
  } catch (error) {
    throw invalid(`Error in ACL SETUSER modifier '${rule}': ${messageOf(error)}`);
  }
}
