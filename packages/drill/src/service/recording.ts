/** Notes the commands of one operation. A connection logs in before that, so no password or token is among them. */
import { etcdctlText, redisText } from "./command-text.ts";
import { EtcdChannel } from "./etcd.ts";

/** Enough for the final read of a queue, in most rounds. */
const MAX_REPLY_LENGTH = 16_000;

export interface Sent {
  readonly commands: string[];
  /** In Redis' protocol, as far as they have come. */
  readonly replies: string[];
}

function replyText(reply: unknown): string {
  const text = JSON.stringify(reply, (_, each: unknown) => (each instanceof Error ? `(error) ${each.message}` : each));
  return text?.length > MAX_REPLY_LENGTH ? `${text.slice(0, MAX_REPLY_LENGTH)}...` : String(text);
}

type Send = (...words: readonly string[]) => Promise<unknown>;

/** Returns the channel through which to send the operation. A module's own calls can't be seen. */
export function recording<Channel>(channel: Channel, { commands, replies }: Sent): Channel {
  if (channel instanceof EtcdChannel)
    channel.onRequest = (method, request) => commands.push(etcdctlText(method, request));
  if (typeof channel !== "function") return channel;
  const { other } = channel as { other?: (purpose: string) => Promise<Send> };
  const recorded =
    (send: Send, remark = ""): Send =>
    (...words) => {
      const at = commands.push(redisText(words) + remark) - 1;
      const reply = send(...words);
      const note = (value: unknown): void => {
        replies[at] = replyText(value);
      };
      reply.then(note, note);
      return reply;
    };
  return Object.assign(recorded(channel as Send), {
    other: async (purpose: string) => other && recorded(await other(purpose), ` # on the ${purpose}'s connection`),
  }) as Channel;
}
