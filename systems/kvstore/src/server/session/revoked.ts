/** Disconnects clients whose user has lost its rights. Those that send commands are also checked at each of them. */
import { unlessDamaged } from "../../store/lmdb/damage.ts";
import type { User } from "../acl/user.ts";
import { countSubscriptions } from "./channels.ts";
import { DEFAULT_USER } from "./client-state.ts";
import type { ServerContext } from "./context.ts";
import type { Session } from "./session.ts";
import { checkMeterFor, checkWithin } from "./users.ts";

const subscriptionCount = (session: Session): number => countSubscriptions(session) + session.subscriptions.shard.size;

/** The subscribers that the user's rights don't allow, and those that would take too long to check. */
export function deniedSubscribers(sessions: readonly Session[], user: User): readonly Session[] {
  const clients = sessions.filter(({ client }) => client.user === user.name);
  const meter = checkMeterFor(clients.reduce((sum, subscriber) => sum + subscriptionCount(subscriber), 0));
  return clients.filter(({ subscriptions: { channel, pattern, shard } }) => {
    const isAllowed = (): boolean =>
      [...channel, ...shard].every((name) => user.mayListen(name, false)) &&
      [...pattern].every((name) => user.mayListen(name, true));
    return checkWithin(meter, isAllowed) !== true;
  });
}

/** The rules by which a client's subscriptions were last checked. */
const checkedBy = new WeakMap<Session, User>();

/** For changes that were made on another member: ends the connections that get data without asking for it. */
export function disconnectRevoked({ sessions }: ServerContext): void {
  for (const session of sessions()) disconnectIfRevoked(session);
}

export function disconnectIfRevoked(session: Session): void {
  const { users, monitors, connectionOf } = session.server;
  const { client } = session;
  const isListening = subscriptionCount(session) > 0 || monitors.has(session) || client.tracking;
  if (client.user === DEFAULT_USER || !isListening) return;
  const user = unlessDamaged(() => users.find(client.user));
  if (user && (user === checkedBy.get(session) || deniedSubscribers([session], user).length === 0))
    checkedBy.set(session, user);
  else connectionOf(session)?.destroy();
}
