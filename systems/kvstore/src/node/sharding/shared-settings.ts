/** Runs the exchange of settings (shards/settings/sync.ts) on a shard's primary, and says what it means for slot moves. */
import { pause } from "@coracle/base/async";
import type { Settings } from "../../server/settings/settings.ts";
import type { SettingName } from "../../shards/settings/entry.ts";
import { CONFIRM_MS, type Peer, SettingsSync } from "../../shards/settings/sync.ts";
import { SLOTS } from "../../shards/slot.ts";
import type { MoveBlockers, StatusTable } from "../../shards/status.ts";
import type { Shards } from "../../shards/types.ts";
import { unlessDamaged } from "../../store/lmdb/damage.ts";
import { answerRequest, remoteCopy } from "./settings-bus.ts";

const TOPIC = "settings";
const MAX_NAMED = 10;
const NOT_INFORMED = "it has not compared its settings with another shard yet";
const REMEDY = "settle each by ACL SETUSER with `reset`, ACL DELUSER, FUNCTION LOAD REPLACE or FUNCTION DELETE";

function listOf(names: readonly SettingName[]): string {
  const named = names
    .slice(0, MAX_NAMED)
    .map(({ kind, name }) => `${kind === "users" ? "user" : "library"} ${JSON.stringify(name.slice(0, 64))}`);
  return named.join(", ") + (names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : "");
}

export class SharedSettings {
  readonly #shards: Shards;
  readonly #statuses: StatusTable;
  readonly #settings: Settings;
  #marking: Promise<unknown> | undefined;

  constructor(shards: Shards, statuses: StatusTable, settings: Settings) {
    this.#shards = shards;
    this.#statuses = statuses;
    this.#settings = settings;
    shards.bus.onRequest(TOPIC, (_, body) => answerRequest(settings.stored, shards.storeId, body));
  }

  /** Call this when the member has become the primary. */
  lead(): void {
    const shards = this.#shards;
    const send = (shard: number, body: Buffer): Promise<Buffer> =>
      shards.bus.request(this.#statuses.of(shard)?.member ?? "", TOPIC, body, { timeoutMs: CONFIRM_MS });
    this.#settings.sync ??= new SettingsSync({
      own: this.#settings.stored,
      peers: () => this.#peers(),
      copyOf: (shard) => remoteCopy(shards.storeId, (body) => send(shard, body)),
      now: () => performance.now(),
      pause,
    });
  }

  resign(): void {
    this.#settings.sync = undefined;
  }

  tick(): void {
    const sync = this.#activeSync;
    if (!sync || this.#shards.storeId === undefined) return;
    sync.tick();
    this.#marking ??= this.#settings.stored.markFormat().catch(() => {
      this.#marking = undefined;
    });
  }

  /** A shard gets its first slots only once it has the settings, and gives up its last only if no setting is lost. */
  addBlockers(blockers: MoveBlockers): MoveBlockers {
    const { sync, stored } = this.#settings;
    if (!sync || !this.#shards.isOn || stored.isUpgrading) return blockers;
    const { topology, ownedSlots } = this.#shards;
    const wanted = topology.wanted() ?? Number.POSITIVE_INFINITY;
    const isLeaving = ownedSlots > 0 && topology.shard >= wanted;
    return {
      ...blockers,
      sharesSettings: true,
      obstacle: blockers.obstacle ?? (isLeaving ? whyNotLeave(sync, wanted) : undefined),
      noRoom: blockers.noRoom ?? (ownedSlots === 0 && !sync.isInformed ? NOT_INFORMED : undefined),
    };
  }

  /** For the operator. Only primaries know. */
  get conflicts(): string | undefined {
    const names = (this.#shards.ownedSlots > 0 && this.#activeSync?.conflicts()) || [];
    return names.length > 0 ? `the shards differ in ${listOf(names)}: ${REMEDY}` : undefined;
  }

  get #activeSync(): SettingsSync | undefined {
    const { sync, stored } = this.#settings;
    return sync && unlessDamaged(() => stored.isShared) ? sync : undefined;
  }

  #peers(): readonly Peer[] {
    const { topology, storeId, isOn } = this.#shards;
    const claims = this.#shards.map();
    const owners = new Set(claims.map(({ shard }) => shard));
    const areOwnersKnown = claims.reduce((sum, { first, last }) => sum + last - first + 1, 0) === SLOTS;
    const present = topology.groups().map(({ shard }) => shard);
    const all = new Set(isOn ? [...owners, ...present, ...Array(topology.wanted() ?? 0).keys()] : []);
    return [...all].flatMap((shard): Peer[] => {
      const status = this.#statuses.of(shard);
      const isReachable = this.#statuses.isReachable(shard) && (status?.record?.storeId ?? storeId) === storeId;
      const hasSlots = owners.has(shard) || (!status && !areOwnersKnown);
      if (shard === topology.shard || !(hasSlots || isReachable)) return [];
      return [{ shard, hasSlots, isReachable, isOlder: status?.record !== undefined && !status.sharesSettings }];
    });
  }
}

function whyNotLeave(sync: SettingsSync, wanted: number): string | undefined {
  if (!sync.isInformed) return NOT_INFORMED;
  const lost = sync.lostWithout(wanted);
  return lost.length > 0 ? `no shard that stays has its ${listOf(lost)}; ${REMEDY}` : undefined;
}
