/**
 * CONFIG: shows all settings and changes some of them. Changes only affect this member. Clients that need them after a
 * failover must set them again when they reconnect.
 */
import { OK, type Reply, ReplyError, ReplyMap, SYNTAX_ERROR } from "../../reply.ts";
import { DATABASES } from "../../store/databases/directory.ts";
import { type Args, at } from "../command.ts";
import { EVICTION_CONFIG } from "../eviction/settings.ts";
import { compileGlob } from "../glob.ts";
import type { Session } from "../session/session.ts";
import { containerCommand, type Subcommands, withFewArguments } from "./container.ts";

/** Settings that cannot change while the server runs, in Redis' notation. */
const fixedSettings = ({ server }: Session): Readonly<Record<string, string>> => ({
  save: "",
  appendonly: "yes",
  appendfsync: "always",
  maxclients: String(server.maxClients),
  databases: String(DATABASES),
  port: String(server.port),
  "proto-max-bulk-len": String(server.maxBulkBytes),
  timeout: String(Math.ceil(server.idleTimeoutMs / 1000)),
});

const EVENTS = "notify-keyspace-events";

function allSettings(session: Session): ReadonlyMap<string, string> {
  const { events, config, eviction } = session.server;
  const all = new Map(Object.entries(fixedSettings(session))).set(EVENTS, events.flags);
  for (const [name, { text }] of config.settings) all.set(name, text);
  for (const [name, [key]] of EVICTION_CONFIG) all.set(name, `${eviction.settings[key]}`);
  return all;
}

function get(session: Session, args: Args): Reply {
  const all = allSettings(session);
  const onlyName = args.length === 2 ? at(args, 1).toString("latin1") : "";
  const text = all.get(onlyName);
  if (text !== undefined) return new ReplyMap([[onlyName, text]]);
  const settings = [...all];
  const found = new Set<string>();
  // Patterns are the outer loop, since switching patterns reloads the matcher's tables (glob.ts).
  for (const pattern of args.slice(1)) {
    const glob = compileGlob(pattern.toString("latin1").toLowerCase());
    for (const [name] of settings) if (glob.matches(name)) found.add(name);
  }
  return new ReplyMap(settings.filter(([name]) => found.has(name)));
}

const WRONG_EVENTS = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
const IMMUTABLE =
  "can't set immutable config: it comes from the environment and flags of `kvstore server`; restart it to change it";

const setError = (name: string, why: string): ReplyError =>
  new ReplyError(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${why}`);

/** Changes a setting. Returns the reason if the value is invalid. */
function setOne(session: Session, name: string, text: string): string | undefined {
  const { events, config } = session.server;
  if (name === EVENTS) {
    if (!events.set(text)) return WRONG_EVENTS;
    session.server.backend.store.tellsNew = events.tellsNew;
    return undefined;
  }
  if (EVICTION_CONFIG.has(name)) return session.server.eviction.set(name, text);
  if (config.has(name)) return config.set(name, text);
  return fixedSettings(session)[name] === text.toLowerCase() ? undefined : IMMUTABLE;
}

/** CONFIG SET name value ...: changes all of the settings or none. */
function set(session: Session, [, ...words]: Args): Reply {
  if (words.length % 2 !== 0) return SYNTAX_ERROR;
  const before = allSettings(session);
  const pairs: (readonly [name: string, text: string])[] = [];
  for (let i = 0; i < words.length; i += 2) {
    const name = String(words[i]).toLowerCase();
    if (!before.has(name))
      return new ReplyError(`ERR Unknown option or number of arguments for CONFIG SET - '${words[i]}'`);
    if (pairs.some(([other]) => other === name)) return setError(name, "duplicate parameter");
    pairs.push([name, String(words[i + 1])]);
  }
  for (const [i, [name, text]] of pairs.entries()) {
    const why = setOne(session, name, text);
    if (why === undefined) continue;
    for (const [done] of pairs.slice(0, i)) setOne(session, done, before.get(done) as string);
    return setError(name, why);
  }
  session.server.tracking.trim();
  return OK;
}

function resetStatistics({ server: { commandStats, counterRates, lookups } }: Session): Reply {
  commandStats.reset();
  counterRates.reset();
  lookups.reset();
  return OK;
}

const CONFIG: Subcommands<(session: Session, args: Args) => Reply> = {
  GET: { arity: -3, flags: ["admin"], run: withFewArguments(get) },
  SET: { arity: -4, flags: ["admin"], run: set },
  RESETSTAT: { arity: 2, flags: ["admin"], run: resetStatistics },
  REWRITE: { arity: 2, flags: ["admin"], run: () => new ReplyError("ERR The server is running without a config file") },
};

export const CONFIG_COMMAND = containerCommand("config", "Reads settings, and changes some.", CONFIG);
