/** The messages of etcd's locks (v3lockpb) and elections (v3electionpb). */
import { bytes, id, int, key, one } from "./fields.ts";
import { header, keyValue } from "./kv.ts";
import { message } from "./message.ts";

const headerField = { header: one(1, () => header) };

export const lockRequest = message("v3lockpb.LockRequest", { name: key(1), lease: id(2) });
export const lockResponse = message("v3lockpb.LockResponse", { ...headerField, key: key(2) });
export const unlockRequest = message("v3lockpb.UnlockRequest", { key: key(1) });
export const unlockResponse = message("v3lockpb.UnlockResponse", headerField);

/** The key with which a leader proves that it leads. */
export const leaderKey = message("v3electionpb.LeaderKey", { name: key(1), key: key(2), rev: int(3), lease: id(4) });
export const campaignRequest = message("v3electionpb.CampaignRequest", { name: key(1), lease: id(2), value: bytes(3) });
export const campaignResponse = message("v3electionpb.CampaignResponse", {
  ...headerField,
  leader: one(2, () => leaderKey),
});
export const leaderRequest = message("v3electionpb.LeaderRequest", { name: key(1) });
export const leaderResponse = message("v3electionpb.LeaderResponse", { ...headerField, kv: one(2, () => keyValue) });
export const proclaimRequest = message("v3electionpb.ProclaimRequest", {
  leader: one(1, () => leaderKey),
  value: bytes(2),
});
export const proclaimResponse = message("v3electionpb.ProclaimResponse", headerField);
export const resignRequest = message("v3electionpb.ResignRequest", { leader: one(1, () => leaderKey) });
export const resignResponse = message("v3electionpb.ResignResponse", headerField);
