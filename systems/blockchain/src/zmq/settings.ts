/** The settings of the ZeroMQ notifications, with Bitcoin Core's names. */
import { setting } from "@coracle/pod";
import { TOPICS, type TopicName } from "./topics.ts";

const addresses = (content: string) =>
  setting.list({ help: `ZeroMQ addresses, such as tcp://127.0.0.1:28332, to publish ${content} on`, default: [] });
const highWaterMark = (topic: TopicName) =>
  setting.integer({
    help: `drop ${topic} messages once this many are queued for a subscriber; 0: no limit`,
    default: 1000,
    min: 0,
    max: 2 ** 31 - 1,
  });

export const ZMQ_SETTINGS = {
  zmqpubhashblock: addresses("hashes of new tips"),
  zmqpubhashtx: addresses("ids of transactions"),
  zmqpubrawblock: addresses("new tips' blocks"),
  zmqpubrawtx: addresses("whole transactions"),
  zmqpubsequence: addresses("each change of chain and mempool"),
  zmqpubhashblockhwm: highWaterMark("hashblock"),
  zmqpubhashtxhwm: highWaterMark("hashtx"),
  zmqpubrawblockhwm: highWaterMark("rawblock"),
  zmqpubrawtxhwm: highWaterMark("rawtx"),
  zmqpubsequencehwm: highWaterMark("sequence"),
} as const;

export interface Notification {
  readonly topic: TopicName;
  readonly address: string;
  readonly highWaterMark: number;
}

type Values = { readonly [T in TopicName as `zmqpub${T}`]: readonly string[] } & {
  readonly [T in TopicName as `zmqpub${T}hwm`]: number;
};

export const notificationsOf = (settings: Values): readonly Notification[] =>
  (Object.keys(TOPICS) as TopicName[]).flatMap((topic) =>
    settings[`zmqpub${topic}`].map((address) => ({ topic, address, highWaterMark: settings[`zmqpub${topic}hwm`] })),
  );
