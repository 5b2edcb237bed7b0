/** Reports resharding to operators: each shard's slots, the running migrations, and what blocks them. */
import { isOfStore } from "./confirm.ts";
import { type JoinedShardStatus, joinedTo, quotaOf, slotsAfterMoves } from "./plan.ts";
import { isBusy, ownSlots } from "./record.ts";
import { countSlots, intersection, SLOTS, without } from "./slot.ts";
import type { ShardStatus, StatusTable } from "./status.ts";
import type { MoveProgress, ReshardProgress, ShardProgress } from "./types.ts";

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0);

/** `present` are the shards that have members. */
export function progressOf(
  ownStoreId: string | undefined,
  statuses: StatusTable,
  wanted: number | undefined,
  present: readonly number[],
): ReshardProgress {
  const storeId = servingStoreOf(statuses) ?? ownStoreId;
  const joinedShards = joinedTo(storeId, statuses);
  const shardNumbers = new Set([...Array(wanted ?? 0).keys(), ...present, ...joinedShards.map(({ shard }) => shard)]);
  const shards = [...shardNumbers]
    .sort((a, b) => a - b)
    .map((shard) => rowOf(shard, storeId, joinedShards, statuses))
    .filter(({ shard, slots, isBusy }) => shard < (wanted ?? 0) || present.includes(shard) || slots > 0 || isBusy);
  const moves = joinedShards.flatMap(moveOf);
  const counts = slotsAfterMoves(joinedShards.map(({ record }) => record));
  const surplusOf = (shard: number): number =>
    wanted === undefined ? 0 : Math.max(0, (counts.get(shard) ?? 0) - quotaOf(shard, wanted));
  const slotsLeft = sum(shards.map(({ shard }) => surplusOf(shard))) + sum(moves.map(({ slots }) => slots));
  const keysLeftIn = ({ shard, slots, keys }: ShardProgress): number => {
    const copying = moves.find(({ from, stage }) => from === shard && stage !== "released");
    const share = (surplusOf(shard) + (copying?.slots ?? 0)) / Math.max(1, slots);
    return Math.max(0, Math.round(keys * share) - (copying?.keysCopied ?? 0));
  };
  const served = sum(shards.filter(({ isReachable }) => isReachable).map(({ slots }) => slots));
  const isDone = ({ shard, slots, isReachable, isBusy }: ShardProgress): boolean =>
    wanted !== undefined && slots === quotaOf(shard, wanted) && !isBusy && (isReachable || shard >= wanted);
  const overlaps = overlapsOf(joinedShards.filter(({ shard }) => statuses.isReachable(shard)));
  const isConfirming = shards.some(
    ({ shard }) => statuses.of(shard)?.unconfirmed && !isOfOtherStore(statuses.of(shard), storeId),
  );
  const isBalanced = served === SLOTS && overlaps.length === 0 && shards.every(isDone);
  const unclaimedSlots = SLOTS - sum([...counts.values()]);
  const waitsFor = [
    ...shards.flatMap(({ shard }) => problemsOf(shard, storeId, statuses)),
    ...overlaps,
    ...(joinedShards.length > 0 && unclaimedSlots > 0 && moves.length === 0 && !isConfirming
      ? [
          `no shard has said that it owns ${unclaimedSlots} slots; a lost shard needs: coracle restore kvstore --shard N (with --from agent, if one runs)`,
        ]
      : []),
  ];
  return {
    ...{ wanted: wanted ?? null, isBalanced, shards, moves, slotsLeft, keysLeft: sum(shards.map(keysLeftIn)) },
    slotsUnavailable: Math.max(0, SLOTS - served),
    waitsFor: isBalanced ? [] : waitsFor,
    pausesMs: joinedShards.flatMap(({ pausesMs }) => pausesMs),
  };
}

/** While shard 0 may be on old disks, the store is that of a shard which owns slots. Those disks may be of another. */
function servingStoreOf(statuses: StatusTable): string | undefined {
  if (!statuses.of(0)?.unconfirmed) return undefined;
  const isOwner = ({ shard, record }: ShardStatus) => statuses.isReachable(shard) && record && ownSlots(record).length;
  return statuses.all().find(isOwner)?.record?.storeId;
}

function rowOf(
  shard: number,
  storeId: string | undefined,
  joinedShards: readonly JoinedShardStatus[],
  statuses: StatusTable,
): ShardProgress {
  const status = joinedShards.find((other) => other.shard === shard);
  // A target that has stored all rows must wait for its source's decision.
  const isNeeded = joinedShards.some(({ record }) => record.incoming?.move.from === shard);
  // It will get no slots, so neither the archive nor the settings may wait for it.
  const isForeign = isOfOtherStore(statuses.of(shard), storeId);
  const isUnconfirmed = !isForeign && statuses.isReachable(shard) && statuses.of(shard)?.unconfirmed !== undefined;
  return {
    shard,
    slots: status ? countSlots(ownSlots(status.record)) : 0,
    keys: statuses.of(shard)?.keys ?? 0,
    isReachable: !isForeign && statuses.isReachable(shard),
    isBusy: isNeeded || isUnconfirmed || (status !== undefined && isBusy(status.record)),
    ...(isForeign && statuses.isReachable(shard) && { isForeign }),
    ...(isUnconfirmed && { isUnconfirmed }),
  };
}

const isOfOtherStore = (status: ShardStatus | undefined, storeId: string | undefined): boolean =>
  status !== undefined && !isOfStore(status, storeId);

/** A status from before a handover still has its slots, so those of a move don't count. */
function overlapsOf(shards: readonly JoinedShardStatus[]): readonly string[] {
  const settled = ({ record }: JoinedShardStatus) => without(ownSlots(record), record.outgoing?.move.slots ?? []);
  return shards.flatMap((one, at) =>
    shards.slice(at + 1).flatMap((other) => {
      const count = countSlots(intersection(settled(one), settled(other)));
      return count > 0 ? `shards ${one.shard} and ${other.shard} both say that they own ${count} slots` : [];
    }),
  );
}

function moveOf({ record: { outgoing }, keysCopied }: JoinedShardStatus): readonly MoveProgress[] {
  if (!outgoing) return [];
  const { from, to, slots } = outgoing.move;
  return [{ from, to, slots: countSlots(slots), stage: outgoing.stage, keysCopied }];
}

function problemsOf(shard: number, storeId: string | undefined, statuses: StatusTable): readonly string[] {
  const status = statuses.of(shard);
  if (!status || !statuses.isReachable(shard)) return [`shard ${shard} has no primary that can be reached`];
  const { record, unconfirmed, obstacle, noRoom, failure } = status;
  if (isOfOtherStore(status, storeId))
    return [`shard ${shard} has the disks of another store; it stays out until they are emptied`];
  if (unconfirmed) {
    const { awaits } = unconfirmed;
    const reason = awaits.length > 0 ? `shard ${awaits.join(", ")} has said what it owns` : "its log takes the outcome";
    return [`shard ${shard} may be on old disks, and serves no slot until ${reason}`];
  }
  const move = (record?.outgoing ?? record?.incoming)?.move;
  const [partner, incarnation] = move?.from === shard ? [move.to, move.target] : [move?.from, move?.source];
  const other = partner === undefined ? undefined : statuses.of(partner);
  const problems = [
    obstacle && `moves no slots: ${obstacle}`,
    noRoom && `takes no slots: ${noRoom}`,
    failure && !record?.outgoing && `gave up its last move: ${failure}`,
    other &&
      !other.unconfirmed &&
      other.record?.incarnation !== incarnation &&
      `is in a move with shard ${partner}, which has lost its data`,
    shard === 0 &&
      !record &&
      statuses.all().some((reported) => reported.record) &&
      "has lost its data, and takes no slots that others may own",
  ];
  return problems.flatMap((problem) => (problem ? [`shard ${shard} ${problem}`] : []));
}
