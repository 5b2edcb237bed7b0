/** The table of the values that can change while the server runs, by their names in CONFIG. */
import { KvStoreError } from "../../errors.ts";
import { DEFAULT_RULES_SETTING } from "../acl/default-rules.ts";
import { EVICTION_CONFIG } from "../eviction/settings.ts";
import type { Parameter } from "../settings/member-config.ts";
import type { ServerContext } from "./context.ts";

export interface StartupParameters {
  /** As `notify-keyspace-events`. Default: none. */
  readonly notifyKeyspaceEvents?: string | undefined;
  /** Command rules for the user `default`, such as `-flushall -flushdb`. Default: none. */
  readonly defaultUserRules?: string | undefined;
}

type Parts = Pick<ServerContext, "backend" | "config" | "events" | "eviction" | "tracking" | "users">;

const EVENTS = "notify-keyspace-events";
const WRONG_EVENTS = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";

/** Throws `bad-config` if a value of `startup` is invalid. */
export function parametersOf(parts: Parts, startup: StartupParameters): ReadonlyMap<string, Parameter> {
  const parameters = tableOf(parts);
  const given = { [EVENTS]: startup.notifyKeyspaceEvents, [DEFAULT_RULES_SETTING]: startup.defaultUserRules };
  for (const [name, text] of Object.entries(given)) {
    const reason = text && parameters.get(name)?.set(text);
    if (reason) throw new KvStoreError("bad-config", `${name.toUpperCase().replaceAll("-", "_")}: ${reason}`);
  }
  return parameters;
}

function tableOf({ backend, config, events, eviction, tracking, users }: Parts): ReadonlyMap<string, Parameter> {
  const table = new Map<string, Parameter>();
  table.set(EVENTS, {
    get: () => events.flags,
    set: (text) => {
      if (!events.set(text)) return WRONG_EVENTS;
      backend.store.tellsNew = events.tellsNew;
      return undefined;
    },
  });
  for (const [name, setting] of config.settings)
    table.set(name, {
      get: () => setting.text,
      set: (text) => {
        const reason = config.set(name, text);
        tracking.trim();
        return reason;
      },
    });
  for (const [name, [key]] of EVICTION_CONFIG)
    table.set(name, { get: () => `${eviction.settings[key]}`, set: (text) => eviction.set(name, text) });
  return table.set(DEFAULT_RULES_SETTING, {
    get: () => users.defaultRules,
    set: (text) => users.setDefaultRules(text),
  });
}
