/** etcd's gRPC service for status, alarms, hashes and snapshots (etcdserverpb.Maintenance). */
import { throwClientError } from "../../kv/failure.ts";
import * as messages from "../../proto/maintenance.ts";
import { refuse } from "../../refusals.ts";
import { type EtcdContext, hexOf, idOf } from "../context.ts";
import { type Method, type Service, type Streaming, service, unary } from "../grpc.ts";
import { API_VERSION, CLUSTER_VERSION } from "../version.ts";
import { serverStream } from "./server-stream.ts";

const alarmNames = ["NONE", "NOSPACE", "CORRUPT"] as const;

export function maintenanceMethods(context: EtcdContext): Service {
  const { kv, raft, header } = context;
  return service("etcdserverpb.Maintenance", {
    Alarm: alarm(context),
    Status: unary(messages.statusRequest, messages.statusResponse, async () => status(context)),
    // The memory of compacted revisions is freed without being asked for, so this only waits until that is done.
    Defragment: unary(messages.defragmentRequest, messages.defragmentResponse, async () => {
      await kv.waitForReclaim();
      return { header: header() };
    }),
    Hash: unary(messages.hashRequest, messages.hashResponse, async () => ({
      header: header(),
      hash: (await kv.hash(0)).hash,
    })),
    HashKV: unary(messages.hashKvRequest, messages.hashKvResponse, async ({ revision }) => {
      const { hash, compactRevision, revision: currentRevision } = await kv.hash(revision);
      return { header: header(), hash, compactRevision, hashRevision: revision === 0 ? currentRevision : revision };
    }),
    Snapshot: snapshot(context),
    MoveLeader: unary(messages.moveLeaderRequest, messages.moveLeaderResponse, async ({ targetId }) => {
      const { id, role, members } = raft.status();
      if (role !== "leader") throw refuse("not-leader");
      const target = members.find((member) => member.id === hexOf(targetId));
      if (target === undefined || target.isLearner) throw refuse("bad-leader-transferee");
      // As in etcd, succeeds if the target already leads.
      if (target.id === id) return { header: header() };
      await raft.transferLeadership(target.id).catch(throwClientError);
      return { header: header() };
    }),
    Downgrade: unary(messages.downgradeRequest, messages.downgradeResponse, downgrade),
  });
}

/** Data is stored in only one format, so there is never anything to downgrade. */
async function downgrade({ action, version }: { readonly action: number; readonly version: string }): Promise<never> {
  if (messages.downgradeActions[action] === "cancel") throw refuse("no-downgrade");
  throw refuse(/^\d+\.\d+(\.\d+)?$/.test(version) ? "invalid-downgrade" : "bad-downgrade-version");
}

const alarm = ({ kv, raft, header }: EtcdContext): Method =>
  unary(messages.alarmRequest, messages.alarmResponse, async ({ action, memberId, alarm }) => {
    const actionName = messages.alarmActions[action];
    if (actionName === undefined || messages.alarmTypes[alarm] === undefined) throw refuse("unknown-alarm");
    if (actionName === "get") {
      await raft.readBarrier().catch(throwClientError);
      return { header: header(), alarms: kv.alarms().filter((active) => alarm === 0 || active.alarm === alarm) };
    }
    const alarms = await kv.setAlarm({ memberId, alarm }, actionName === "activate");
    return { header: header(), alarms };
  });

function status({ kv, raft, header }: EtcdContext) {
  const { leader, commitIndex, appliedIndex, term, role } = raft.status();
  const { sizeBytes, quotaBytes } = kv.status();
  const alarms = kv.alarms().map(({ memberId, alarm }) => `memberID:${memberId} alarm:${alarmNames[alarm]} `);
  return {
    header: header(),
    version: `${API_VERSION}+whitewater`,
    dbSize: sizeBytes,
    dbSizeInUse: sizeBytes,
    leader: leader === undefined ? 0n : idOf(leader),
    raftIndex: commitIndex,
    raftAppliedIndex: appliedIndex,
    raftTerm: term,
    errors: leader === undefined ? ["etcdserver: no leader", ...alarms] : alarms,
    isLearner: role === "learner",
    storageVersion: CLUSTER_VERSION,
    dbSizeQuota: quotaBytes,
    downgradeInfo: { enabled: false },
  };
}

const snapshot = ({ kv, header, onFault }: EtcdContext): Streaming =>
  serverStream(messages.snapshotRequest, messages.snapshotResponse, onFault, async function* () {
    const { chunks, sizeBytes } = kv.snapshot();
    let remainingBytes = sizeBytes;
    for await (const blob of chunks) {
      remainingBytes = Math.max(0, remainingBytes - blob.length);
      yield messages.snapshotResponse.encode({ header: header(), remainingBytes, blob });
    }
  });
