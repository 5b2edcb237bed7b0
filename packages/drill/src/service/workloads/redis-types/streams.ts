/** Commands on a stream with one consumer group. The entry of a number has the id `NUMBER-1`. */
import { ANY } from "../../../anomalies/commands.ts";
import { type Draw, type Rows, store } from "./draw.ts";

export interface Stream {
  entries: number[];
  lastDelivered: number;
  pending: { readonly entry: number; consumer: string; deliveries: number }[];
}

/** Only XGROUP creates one, so each has the group. */
export type MaybeStream = Stream | Record<string, never>;

export const GROUP = "group";
const CONSUMERS = ["first", "second"];
export const MAX_LISTED = 100;

export const idOf = (entry: number): string => `${entry}-1`;
export const entriesOf = (entries: readonly number[] = []) => entries.map((entry) => [idOf(entry), ["n", `${entry}`]]);

const ifCreated =
  (row: Rows<Stream>[string]): Rows<MaybeStream>[string] =>
  (draw) =>
    draw.value.entries && row(draw as Draw<Stream>);

/** Keeps these entries, and returns how many others there were. */
function keep(stream: Stream, entries: number[]): number {
  const removed = stream.entries.length - entries.length;
  stream.entries = entries;
  return removed;
}

/** Returns the next entries of the group. Without a consumer, they do not become pending. */
export function deliver(stream: Stream, count: number, consumer: string | undefined): number[] {
  const taken = stream.entries.filter((entry) => entry > stream.lastDelivered).slice(0, count);
  stream.lastDelivered = taken.at(-1) ?? stream.lastDelivered;
  if (consumer) stream.pending.push(...taken.map((entry) => ({ entry, consumer, deliveries: 1 })));
  return taken;
}

const pendingRows = (pending: Stream["pending"]) =>
  pending.slice(0, MAX_LISTED).map(({ entry, consumer, deliveries }) => [idOf(entry), consumer, ANY, deliveries]);

/** What XINFO GROUPS and XPENDING show. */
export const groupOf = ({ entries, lastDelivered, pending }: MaybeStream) =>
  entries && { lastDelivered: lastDelivered ? idOf(lastDelivered) : "0-0", pending: pendingRows(pending) };

export const streams: Rows<MaybeStream> = {
  XGROUP(draw) {
    if (draw.value.entries) return undefined;
    store(draw, draw.key, { entries: [], lastDelivered: 0, pending: [] });
    return [["XGROUP", "CREATE", draw.key, GROUP, 0, "MKSTREAM"], "OK"];
  },
  XADD: ifCreated(({ key, value, number, random }) => {
    const maxLength = 3 + random.int(20);
    keep(value, [...value.entries, number].slice(-maxLength));
    return [["XADD", key, "MAXLEN", maxLength, idOf(number), "n", number], idOf(number)];
  }),
  XRANGE: ifCreated(({ key, value, random }) => {
    const from = random.pick([0, ...value.entries]);
    return [
      ["XRANGE", key, from, "+", "COUNT", 2],
      entriesOf(value.entries.filter((each) => each >= from).slice(0, 2)),
    ];
  }),
  XDEL: ifCreated(({ key, value, random }) => {
    const entry = random.pick([0, ...value.entries]);
    const others = value.entries.filter((each) => each !== entry);
    return [["XDEL", key, idOf(entry)], keep(value, others)];
  }),
  XREADGROUP: ifCreated(({ key, value, random }) => {
    const [consumer, count] = [random.pick(CONSUMERS), 1 + random.int(3)];
    const options = random.chance(0.2) ? ["NOACK"] : [];
    const taken = deliver(value, count, options.length > 0 ? undefined : consumer);
    const words = ["XREADGROUP", "GROUP", GROUP, consumer, "COUNT", count, ...options, "STREAMS", key, ">"];
    return [words, taken.length > 0 ? [[key, entriesOf(taken)]] : null];
  }),
  XTRIM: ifCreated(({ key, value, random }) => {
    const length = random.int(value.entries.length + 2);
    return [["XTRIM", key, "MAXLEN", length], keep(value, length === 0 ? [] : value.entries.slice(-length))];
  }),
  "XTRIM with MINID": ifCreated(({ key, value, random }) => {
    const first = random.pick([0, ...value.entries]);
    const later = value.entries.filter((each) => each >= first);
    return [["XTRIM", key, "MINID", idOf(first)], keep(value, later)];
  }),
  XREVRANGE: ifCreated(({ key, value }) => [
    ["XREVRANGE", key, "+", "-", "COUNT", 2],
    entriesOf(value.entries.slice(-2).reverse()),
  ]),
  "XGROUP DELCONSUMER": ifCreated(({ key, value, random }) => {
    const [consumer, before] = [random.pick(CONSUMERS), value.pending.length];
    value.pending = value.pending.filter((each) => each.consumer !== consumer);
    return [["XGROUP", "DELCONSUMER", key, GROUP, consumer], before - value.pending.length];
  }),
  XACK: ifCreated(({ key, value: { pending, lastDelivered }, random }) => {
    const entry = random.pick([lastDelivered, ...pending.map((each) => each.entry)]);
    const at = pending.findIndex((each) => each.entry === entry);
    return [["XACK", key, GROUP, idOf(entry)], at < 0 ? 0 : pending.splice(at, 1).length];
  }),
  XCLAIM: ifCreated(({ key, value, random }) => {
    // Versions of Redis differ in what they do with a pending entry that has been deleted.
    const claimable = value.pending.filter(({ entry }) => value.entries.includes(entry));
    if (claimable.length === 0) return undefined;
    const claimed = random.pick(claimable);
    claimed.consumer = random.pick(CONSUMERS);
    const words = ["XCLAIM", key, GROUP, claimed.consumer, 0, idOf(claimed.entry)];
    if (random.chance(0.3)) return [[...words, "JUSTID"], [idOf(claimed.entry)]];
    claimed.deliveries++;
    return [words, entriesOf([claimed.entry])];
  }),
  XPENDING: ifCreated(({ key, value, random }) => {
    const only = random.chance(0.5) ? [random.pick(CONSUMERS)] : [];
    const rows = pendingRows(value.pending.filter(({ consumer }) => only.every((each) => each === consumer)));
    return [["XPENDING", key, GROUP, "-", "+", MAX_LISTED, ...only], rows];
  }),
};
