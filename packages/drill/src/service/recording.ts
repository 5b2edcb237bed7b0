/** Notes the commands of one operation. A connection logs in before that, so no password or token is among them. */
import { etcdctlText, redisText } from "./command-text.ts";
import { EtcdChannel } from "./etcd.ts";

/** Returns the channel through which to send the operation. A module's own calls can't be seen. */
export function recording<Channel>(channel: Channel, commands: string[]): Channel {
  if (channel instanceof EtcdChannel)
    channel.onRequest = (method, request) => commands.push(etcdctlText(method, request));
  if (typeof channel !== "function") return channel;
  const call = (...words: readonly string[]): unknown => {
    commands.push(redisText(words));
    return channel(...words);
  };
  return call as Channel;
}
