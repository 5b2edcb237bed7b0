/** Commands about the connection itself. */
import { OK, type Reply, ReplyError, ReplyMap, SimpleString, WRONG_PASSWORD, wrongArity } from "../../reply.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import { andThen, type MaybePromise } from "../../turns.ts";
import { PROTECTED_MODE } from "../access.ts";
import { type Args, at, keyword } from "../command.ts";
import { isOneOf } from "../passwords.ts";
import { isSubscribed } from "../session/channels.ts";
import { DEFAULT_USER } from "../session/client-state.ts";
import { type SessionCommand, sessionCommand } from "../session/command.ts";
import type { Session } from "../session/session.ts";
import { VERSION } from "../version.ts";
import { CLIENT_COMMAND, checkName } from "./client.ts";

function ping(session: Session, args: Args): Reply {
  if (args.length > 1) return wrongArity("ping");
  if (session.respVersion === 2 && isSubscribed(session)) return ["pong", args[0] ?? ""];
  return args[0] ?? new SimpleString("PONG");
}

/** The password is compared in constant time. */
function logIn(session: Session, user: Buffer | undefined, password: Buffer): Reply {
  const name = user?.toString("latin1") ?? DEFAULT_USER;
  const reply = name === DEFAULT_USER ? logInDefault(session, user, password) : undefined;
  if (reply ?? session.server.users.logIn(session, name, password)) return reply ?? OK;
  session.server.users.deniedLogIn(session, name);
  return WRONG_PASSWORD;
}

/** Logs in as the user `default`, whose passwords come from the settings. Undefined for a wrong password. */
function logInDefault(session: Session, user: Buffer | undefined, password: Buffer): Reply | undefined {
  const expected = session.server.passwords();
  if (expected.length === 0 && !session.origin.isTrusted) return PROTECTED_MODE;
  // As in Redis: with no password configured, `AUTH password` is an error, but `AUTH default anything` succeeds.
  if (expected.length === 0 && !user)
    return new ReplyError(
      "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?",
    );
  if (expected.length > 0 && !isOneOf(expected, password)) return undefined;
  session.client.user = DEFAULT_USER;
  session.isAuthenticated = true;
  return OK;
}

function auth(session: Session, args: Args): Reply {
  if (args.length > 2) return new ReplyError("ERR syntax error");
  return args.length === 2 ? logIn(session, args[0], at(args, 1)) : logIn(session, undefined, at(args, 0));
}

/** HELLO [2|3 [AUTH user password] [SETNAME name]]. It changes nothing unless it succeeds. */
function hello(session: Session, args: Args): Reply {
  const version = args[0] ? parseInteger(args[0]) : BigInt(session.respVersion);
  if (version === undefined) return new ReplyError("ERR Protocol version is not an integer or out of range");
  if (version !== 2n && version !== 3n) return new ReplyError("NOPROTO unsupported protocol version");
  let [login, name]: [Args | undefined, Buffer | undefined] = [undefined, undefined];
  for (let i = 1; i < args.length;) {
    const option = keyword(args[i]);
    if (option === "AUTH" && i + 2 < args.length) {
      login = args.slice(i + 1, i + 3);
      i += 3;
    } else if (option === "SETNAME" && i + 1 < args.length) {
      name = at(args, i + 1);
      const refusal = checkName(name);
      if (refusal) return refusal;
      i += 2;
    } else return new ReplyError(`ERR Syntax error in HELLO option '${args[i]}'`);
  }
  const reply = login && logIn(session, login[0], at(login, 1));
  if (reply instanceof ReplyError) return reply;
  if (!session.isAuthenticated && session.isDenied) return PROTECTED_MODE;
  if (!session.isAuthenticated)
    return new ReplyError(
      "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time",
    );
  if (name) session.name = name.toString("latin1");
  session.respVersion = version === 3n ? 3 : 2;
  return greeting(session);
}

const greeting = (session: Session): Reply =>
  new ReplyMap([
    ["server", "redis"],
    ["version", VERSION.redis],
    ["proto", session.respVersion],
    ["id", session.id],
    ["mode", session.server.router?.isOn ? "cluster" : "standalone"],
    ["role", session.server.backend.log.status().role === "primary" ? "master" : "replica"],
    ["modules", []],
  ]);

const reset = (session: Session): MaybePromise<Reply> =>
  andThen(session.server.channels.forget(session), () => resetState(session));

function resetState(session: Session): Reply {
  session.server.tracking.stop(session);
  session.server.monitors.remove(session);
  session.client.reset();
  session.transaction.end();
  session.respVersion = 2;
  session.database = 0;
  session.name = "";
  session.isAuthenticated = session.needsNoLogIn;
  return new SimpleString("RESET");
}

function quit(session: Session): Reply {
  session.isEnding = true;
  return OK;
}

/**
 * The request that a browser sends when a web page tricks it into connecting to this port. The connection ends before
 * the request's body is read, since that might contain commands.
 */
export const HTTP_REQUEST: SessionCommand = sessionCommand({
  name: "post",
  arity: -1,
  insideMulti: true,
  summary: "",
  run: (session) => {
    session.server.logger.warn("a client speaks HTTP; it was cut off", { client: session.address });
    session.server.connectionOf(session)?.destroy();
    return null;
  },
});

export const CONNECTION_COMMANDS: readonly SessionCommand[] = [
  sessionCommand({
    name: "ping",
    arity: -1,
    flags: ["fast", "allow-subscribed", "allow-script", "deny-busy"],
    summary: "Answers PONG or its argument.",
    run: ping,
  }),
  sessionCommand({
    name: "echo",
    arity: 2,
    flags: ["fast", "allow-script"],
    summary: "Answers its argument.",
    run: (_, args) => at(args, 0),
  }),
  sessionCommand({ name: "auth", arity: -2, flags: ["fast", "no-auth"], summary: "Logs in.", run: auth }),
  sessionCommand({
    name: "hello",
    arity: -1,
    flags: ["fast", "no-auth"],
    summary: "Agrees on the protocol's version.",
    run: hello,
  }),
  CLIENT_COMMAND,
  sessionCommand({
    name: "reset",
    arity: 1,
    flags: ["fast", "no-auth", "allow-subscribed"],
    insideMulti: true,
    summary: "Resets the connection.",
    run: reset,
  }),
  sessionCommand({
    name: "quit",
    arity: -1,
    flags: ["fast", "no-auth", "allow-subscribed"],
    insideMulti: true,
    summary: "Ends the connection.",
    run: quit,
  }),
];
