/** CONFIG: shows all settings, and changes some of them for the whole store (settings/member-config.ts). */
import { OK, type Reply, ReplyError, ReplyMap, SYNTAX_ERROR } from "../../reply.ts";
import { DATABASES } from "../../store/databases/directory.ts";
import type { MaybePromise } from "../../turns.ts";
import { DEFAULT_RULES_SETTING } from "../acl/default-rules.ts";
import { type Args, at } from "../command.ts";
import { compileGlob } from "../glob.ts";
import { ALIASES } from "../runtime-config.ts";
import type { Command } from "../session/command.ts";
import type { Session } from "../session/session.ts";
import { changeConfig } from "../session/setting-changes.ts";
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

function allSettings(session: Session): ReadonlyMap<string, string> {
  const all = new Map(Object.entries(fixedSettings(session)));
  for (const [name, parameter] of session.server.settings.config.parameters) all.set(name, parameter.get());
  for (const [alias, name] of ALIASES) all.set(alias, all.get(name) as string);
  // The right to CONFIG SET is not the right to ACL SETUSER.
  all.delete(DEFAULT_RULES_SETTING);
  return all;
}

const presentName = (name: string): string => ALIASES.get(name) ?? name;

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

const MAX_VALUE_BYTES = 16 * 1024;
const IMMUTABLE =
  "can't set immutable config: it comes from the environment and flags of `kvstore server`; restart it to change it";

const setError = (name: string, why: string): ReplyError =>
  new ReplyError(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${why}`);

/** Changes a setting. Returns the reason if the value is invalid. */
function setOne(session: Session, name: string, text: string): string | undefined {
  if (text.length > MAX_VALUE_BYTES) return `argument may have ${MAX_VALUE_BYTES} bytes`;
  const parameter = session.server.settings.config.parameters.get(presentName(name));
  if (parameter) return parameter.set(text);
  return fixedSettings(session)[name] === text.toLowerCase() ? undefined : IMMUTABLE;
}

/** CONFIG SET name value ...: changes all of the settings or none. */
function set(session: Session, [, ...words]: Args): MaybePromise<Reply> {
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
  const names = pairs.map(([name]) => presentName(name));
  const changed = [...session.server.settings.config.parameters].filter(([name]) => names.includes(name));
  return changeConfig(session, new Map(changed.map(([name, parameter]) => [name, parameter.get()])));
}

/** CONFIG RESET name ...: forgets what CONFIG SET has stored, so that each member has its value of the start again. */
function reset(session: Session, [, ...words]: Args): MaybePromise<Reply> {
  const { settings, users, findCommand } = session.server;
  const { parameters } = settings.config;
  if (words.length > parameters.size) return SYNTAX_ERROR;
  const names = words.map((word) => presentName(word.toString("latin1", 0, 128).toLowerCase()));
  const unknown = names.find((name) => !parameters.has(name));
  if (unknown !== undefined) return new ReplyError(`ERR Unknown or immutable option for CONFIG RESET - '${unknown}'`);
  for (const name of names) {
    // Only a user who may set a value may reset it.
    const [command, word] = name === DEFAULT_RULES_SETTING ? ["acl", "setuser"] : ["config", "set"];
    const denial = users.denial(session, findCommand(command) as Command, [Buffer.from(word)]);
    if (denial) return denial;
  }
  return changeConfig(session, new Map(names.map((name) => [name, undefined])));
}

/** CONFIG SOURCES: the settings whose value does not come from the environment and flags. */
function sources({ server }: Session): Reply {
  const { config } = server.settings;
  return [...config.parameters.keys()]
    .map((name) => config.sourceOf(name))
    .filter(({ source }) => source !== "startup")
    .map((source) => new ReplyMap(Object.entries(source)));
}

function resetStatistics({ server: { commandStats, counterRates, lookups } }: Session): Reply {
  commandStats.reset();
  counterRates.reset();
  lookups.reset();
  return OK;
}

const CONFIG: Subcommands<(session: Session, args: Args) => MaybePromise<Reply>> = {
  GET: { arity: -3, flags: ["admin"], run: withFewArguments(get) },
  SET: { arity: -4, flags: ["admin"], run: set },
  RESET: { arity: -3, flags: ["admin"], run: reset },
  SOURCES: { arity: 2, flags: ["admin"], run: sources },
  RESETSTAT: { arity: 2, flags: ["admin"], run: resetStatistics },
  REWRITE: { arity: 2, flags: ["admin"], run: () => new ReplyError("ERR The server is running without a config file") },
};

export const CONFIG_COMMAND = containerCommand("config", "Reads settings, and changes some.", CONFIG);
