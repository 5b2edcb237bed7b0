/** Decides which shards get a command of a replication stream, and in which form. */
import type { Words } from "../../rdb/commands.ts";
import { printableName } from "../../rdb/format.ts";
import { countSlots, SLOTS, type SlotRanges, slotOf, slotTable } from "../../shards/slot.ts";
import type { ImportCommand } from "../import-client.ts";
import { CopyAnew, cannotCarry, TryCopyAnew } from "./failures.ts";

type Args = readonly Buffer[];

/** The keys among a command's arguments. */
export type KeysOf = (name: string, args: Args) => Args;

export interface RoutedCommand extends ImportCommand {
  /** An index into the store's shards. */
  readonly shard: number;
}

export interface RouterOptions {
  /** The primary's address, and the slots that it owns. */
  readonly source: string;
  readonly sourceSlots: SlotRanges;
  /** Each node of a cluster has all libraries, and replicates each change to them. Only one stream may carry those. */
  readonly carriesFunctions: boolean;
  readonly shardSlots: readonly SlotRanges[];
  readonly databases: number;
  readonly keysOf: KeysOf;
}

/** Nobody reads the store before the cut-over, and that falls between transactions. So they need not be atomic here. */
const WITHOUT_EFFECT = new Set(["SELECT", "PING", "REPLCONF", "MULTI", "EXEC"]);
const SLOT_CHANGES = new Set(["CLUSTER", "TRIMSLOTS", "SFLUSH"]);
const WHOLE_DATABASE = new Set(["FLUSHALL", "FLUSHDB", "SWAPDB"]);
const MESSAGES = new Set(["PUBLISH", "SPUBLISH"]);

type Owns = (key: Buffer) => boolean;

const ownPairs = (args: Args, owns: Owns): Args => args.filter((_, i) => owns(args[i - (i % 2)] as Buffer));

/** One shard's part of a command. A primary replicates only what took effect, so all conditions are known to hold. */
const PARTS = new Map<string, (args: Args, owns: Owns) => Words>([
  ["DEL", (keys, owns) => ["DEL", ...keys.filter(owns)]],
  ["UNLINK", (keys, owns) => ["UNLINK", ...keys.filter(owns)]],
  ["MSET", (args, owns) => ["MSET", ...ownPairs(args, owns)]],
  ["MSETNX", (args, owns) => ["MSET", ...ownPairs(args, owns)]],
  ["MSETEX", partOfMsetex],
  ["SMOVE", partOfSmove],
]);

function partOfMsetex([count, ...rest]: Args, owns: Owns): Words {
  const end = 2 * Number(String(count));
  const pairs = ownPairs(rest.slice(0, end), owns);
  const options = rest.slice(end).filter((word) => !/^[NX]X$/i.test(String(word)));
  return ["MSETEX", String(pairs.length / 2), ...pairs, ...options];
}

function partOfSmove(args: Args, owns: Owns): Words {
  const [from, to, member] = args as [Buffer, Buffer, Buffer];
  return owns(from) ? ["SREM", from, member] : ["SADD", to, member];
}

/** Its methods throw `CopyAnew` if slots of the source move, and `refused` for what the store can't take. */
export class Router {
  readonly #options: RouterOptions;
  readonly #isSourceSlot: Uint8Array;
  readonly #isWholeSource: boolean;
  readonly #shardOfSlot = new Uint16Array(SLOTS);

  constructor(options: RouterOptions) {
    this.#options = options;
    this.#isSourceSlot = slotTable(options.sourceSlots);
    this.#isWholeSource = countSlots(options.sourceSlots) === SLOTS;
    for (const [shard, slots] of options.shardSlots.entries())
      for (const [first, last] of slots) this.#shardOfSlot.fill(shard, first, last + 1);
  }

  /** Streams have no order among each other. That is only safe while no key is in two of them. */
  shardOf(key: Buffer): number {
    const slot = slotOf(key);
    if (this.#isSourceSlot[slot]) return this.#shardOfSlot[slot] as number;
    throw new TryCopyAnew(
      `${this.#options.source} has got the key ${printableName(key)} of another node's slot ${slot}`,
    );
  }

  /** At most one command for each shard. `name` is in upper case. */
  route(name: string, args: Args, database: number): readonly RoutedCommand[] {
    if (WITHOUT_EFFECT.has(name)) return [];
    const { source, carriesFunctions, databases } = this.#options;
    const words = [name, ...args];
    // CLUSTER SETSLOT must stay unacknowledged: Valkey would count our ACK in place of a real replica's.
    if (SLOT_CHANGES.has(name)) throw new CopyAnew(`${source} moves or drops slots (${name})`);
    if (name === "FUNCTION") return carriesFunctions ? this.#toAll(words, 0) : [];
    if (MESSAGES.has(name))
      return [{ shard: this.#shardOfSlot[slotOf(args[0] as Buffer)] as number, database: 0, words }];
    if (!WHOLE_DATABASE.has(name)) return this.#byKeys(name, args, database, words);
    if (!this.#isWholeSource) throw new CopyAnew(`${source} ran ${name}, which concerns only its own slots`);
    if (name !== "FLUSHDB") return this.#toAll(words, 0);
    return database < databases ? this.#toAll(words, database) : [];
  }

  #toAll(words: Words, database: number): readonly RoutedCommand[] {
    return this.#options.shardSlots.map((_, shard) => ({ shard, database, words }));
  }

  #byKeys(name: string, args: Args, database: number, words: Words): readonly RoutedCommand[] {
    const { source, databases, keysOf } = this.#options;
    if (database >= databases)
      throw cannotCarry(`${source} ran ${name} in database ${database}, and the store's last is ${databases - 1}`);
    const keys = keysOf(name, args);
    const shards = keys.map((key) => this.shardOf(key));
    const other = shards.findIndex((shard) => shard !== shards[0]);
    if (other < 0) return [{ shard: shards[0] ?? 0, database, words }];
    const partOf = PARTS.get(name);
    if (!partOf) {
      const names = [0, other].map((i) => printableName(keys[i] as Buffer)).join(" and ");
      throw cannotCarry(`${source} ran ${name} on ${names}, which are in different shards. They need one hash tag`);
    }
    return [...new Set(shards)].map((shard) => ({
      shard,
      database,
      words: partOf(args, (key) => this.shardOf(key) === shard),
    }));
  }
}
