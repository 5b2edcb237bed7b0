/** Cluster clients send CONFIG SET and changes of users to replicas too. A replica passes them on to its primary. */
import { fromLatin1 } from "../../buffers.ts";
import { type Reply, ReplyError, SimpleString } from "../../reply.ts";
import { checkPrimary, failureReply } from "../access.ts";
import type { Args } from "../command.ts";
import type { Forwarded } from "../settings/settings.ts";
import type { SessionCommand } from "./command.ts";
import type { ServerContext } from "./context.ts";
import { Session } from "./session.ts";

type AclAnswer = number | Pick<SimpleString, "text"> | Pick<ReplyError, "message">;

/** Undefined if the primary runs an earlier version. */
export async function forwardAcl({ server, client }: Session, args: Args): Promise<Reply | undefined> {
  const words = args.map((word) => word.toString("latin1"));
  const answer = await server.settings
    .forward<AclAnswer>({ type: "acl", user: client.user, words })
    .catch((error: unknown) => failureReply(server.backend, error));
  if (typeof answer !== "object") return answer;
  return "text" in answer ? new SimpleString(answer.text) : new ReplyError(answer.message);
}

export async function answerForwarded(server: ServerContext, body: Buffer): Promise<Buffer> {
  const request = JSON.parse(body.toString()) as Forwarded;
  const answer =
    request.type === "config"
      ? await server.settings.commitConfig(request.changes, request.isRetry)
      : await runAcl(server, request.user, request.words.map(fromLatin1));
  return Buffer.from(JSON.stringify(answer));
}

/** The user's rights are checked again, since the replica may be behind. */
function runAcl(server: ServerContext, user: string, args: Args): Reply | Promise<Reply> {
  const session = new Session(0, ["replica:0", "primary:0"], server, { isTrusted: true, isExternal: false });
  session.client.user = user;
  const command = server.findCommand("acl") as SessionCommand;
  return checkPrimary(server.backend) ?? server.users.denial(session, command, args) ?? command.run(session, args);
}
