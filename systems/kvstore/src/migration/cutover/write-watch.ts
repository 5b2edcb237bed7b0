/**
 * Checks the operator's word that a primary takes no more writes, by its counts of commands and its notifications.
 *
 * Counts name no keys, and excluded keys may still be written. But if a command's event has arrived for an excluded key,
 * the source sends that event, and so would have sent it for any other key too.
 */
import { callsIn } from "../../redis/queries.ts";
import { NO_KEY, sourceNode } from "../compare/keyspace.ts";
import { type Exclusions, HEARTBEAT_KEY } from "../exclusions.ts";
import type { KeyId } from "../key-id.ts";
import { Notifications } from "../scan/notifications.ts";
import type { OpenPrimary } from "../sides.ts";
import { readSourceInfo } from "../source-info.ts";
import { classify, commandsOfEvent } from "../write-commands.ts";

export interface SeenWrites {
  readonly commands: readonly string[];
  /** The first few. */
  readonly keys: readonly KeyId[];
  /** Whether any write would be among those. */
  readonly isComplete: boolean;
}

const MAX_NAMED_KEYS = 10;
/** They need no writer. */
const PASSIVE_EVENTS = new Set(["expired", "hexpired", "evicted", "keymiss"]);

export class WriteWatch implements Disposable {
  readonly #primary: OpenPrimary;
  readonly #exclusions: Exclusions;
  readonly #keys = new Set<KeyId>();
  /** The commands whose event has arrived for an excluded key. */
  readonly #explained = new Set<string>();
  readonly #isWrite = new Map<string, boolean | undefined>();
  #before: ReadonlyMap<string, number> = new Map();
  #hasExcluded = false;
  #lastEvent = "";
  #notifications: Notifications | undefined;

  constructor(primary: OpenPrimary, exclusions: Exclusions) {
    this.#primary = primary;
    this.#exclusions = exclusions;
  }

  async start(): Promise<void> {
    this.#hasExcluded = await hasExcludedKeys(this.#primary, this.#exclusions);
    this.#notifications = await Notifications.open(this.#primary.node, (id, event) => this.#hear(id, event));
    this.#before = await readCalls(this.#primary);
  }

  /** Since the start. */
  async read(): Promise<SeenWrites> {
    const [before, after] = [this.#before, await readCalls(this.#primary)];
    await this.#notifications?.catchUp();
    const ran = [...new Set([...before.keys(), ...after.keys()])].filter(
      (name) => before.get(name) !== after.get(name),
    );
    const unknown = ran.filter((name) => !this.#isWrite.has(name));
    for (const { name, isWrite } of await classify(this.#primary.client, unknown)) this.#isWrite.set(name, isWrite);
    const suspects = ran.filter((name) => this.#isWrite.get(name) !== false && !this.#explained.has(name));
    return {
      commands: suspects.filter((name) => this.#isWrite.get(name) && !this.#mayBeExcluded(name)),
      keys: [...this.#keys],
      isComplete: before.size > 0 && after.size > 0 && suspects.length === 0,
    };
  }

  [Symbol.dispose](): void {
    this.#notifications?.[Symbol.dispose]();
  }

  #mayBeExcluded(command: string): boolean {
    return this.#hasExcluded && (this.#exclusions.patterns.length > 0 || commandsOfEvent("set").includes(command));
  }

  #hear(id: KeyId, event: string): void {
    // A hash whose last field expires also sends `del`.
    if (event === "del" && this.#lastEvent === `hexpired ${id}`) return;
    this.#lastEvent = `${event} ${id}`;
    if (PASSIVE_EVENTS.has(event)) return;
    if (!this.#exclusions.keepsId(id)) for (const name of commandsOfEvent(event)) this.#explained.add(name);
    else if (this.#keys.size < MAX_NAMED_KEYS) this.#keys.add(id);
  }
}

const readCalls = async ({ client }: OpenPrimary) => callsIn(await readSourceInfo(client, "commandstats"));

async function hasExcludedKeys(primary: OpenPrimary, { patterns }: Exclusions): Promise<boolean> {
  const [ttl] = await sourceNode(primary, 0).read([["PTTL", HEARTBEAT_KEY]]);
  return patterns.length > 0 || (typeof ttl === "number" && ttl !== NO_KEY);
}

/** Whether a watch is expected to be incomplete, so that the keys are compared once more. */
export async function needsSecondLook(
  primary: OpenPrimary,
  exclusions: Exclusions,
  hearsAll: boolean,
): Promise<boolean> {
  return (await readCalls(primary)).size === 0 || (!hearsAll && (await hasExcludedKeys(primary, exclusions)));
}
