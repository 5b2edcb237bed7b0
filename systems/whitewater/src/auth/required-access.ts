/**
 * The permission that each call of etcd's API needs, as in etcd 3.5.28 and later. Calls that are not in this table
 * don't exist for anyone.
 */

/**
 * `open`: none. `user`: the caller must have signed in. `root`: the caller must have the role root. `content`: it
 * depends on the request, and is checked key by key (`caller-kv.ts`), user by user (`administration.ts`), and once more
 * in the log (`store/authorize.ts`). While authentication is off, all calls are open.
 */
export type RequiredAccess = "open" | "user" | "root" | "content";

export const requiredAccess: Readonly<Record<string, RequiredAccess>> = {
  "/etcdserverpb.KV/Range": "content",
  "/etcdserverpb.KV/RangeStream": "content",
  "/etcdserverpb.KV/Put": "content",
  "/etcdserverpb.KV/DeleteRange": "content",
  "/etcdserverpb.KV/Txn": "content",
  "/etcdserverpb.KV/Compact": "root",
  "/etcdserverpb.Watch/Watch": "content",
  "/etcdserverpb.Lease/LeaseGrant": "user",
  "/etcdserverpb.Lease/LeaseRevoke": "content",
  "/etcdserverpb.Lease/LeaseKeepAlive": "content",
  "/etcdserverpb.Lease/LeaseTimeToLive": "content",
  "/etcdserverpb.Lease/LeaseLeases": "content",
  "/etcdserverpb.Cluster/MemberList": "user",
  "/etcdserverpb.Cluster/MemberAdd": "root",
  "/etcdserverpb.Cluster/MemberRemove": "root",
  "/etcdserverpb.Cluster/MemberUpdate": "root",
  "/etcdserverpb.Cluster/MemberPromote": "root",
  // This permission is enough to list alarms. Setting or clearing one needs the role root.
  "/etcdserverpb.Maintenance/Alarm": "user",
  "/etcdserverpb.Maintenance/Status": "user",
  "/etcdserverpb.Maintenance/Defragment": "root",
  "/etcdserverpb.Maintenance/Hash": "root",
  "/etcdserverpb.Maintenance/HashKV": "root",
  "/etcdserverpb.Maintenance/Snapshot": "root",
  "/etcdserverpb.Maintenance/MoveLeader": "root",
  "/etcdserverpb.Maintenance/Downgrade": "root",
  // Both work on keys, and may do what their caller may.
  "/v3lockpb.Lock/Lock": "content",
  "/v3lockpb.Lock/Unlock": "content",
  "/v3electionpb.Election/Campaign": "content",
  "/v3electionpb.Election/Proclaim": "content",
  "/v3electionpb.Election/Leader": "content",
  "/v3electionpb.Election/Observe": "content",
  "/v3electionpb.Election/Resign": "content",
  "/etcdserverpb.Auth/Authenticate": "open",
  // As in etcd 3.6, so that clients can ask whether they need to sign in at all.
  "/etcdserverpb.Auth/AuthStatus": "open",
  "/etcdserverpb.Auth/AuthEnable": "root",
  "/etcdserverpb.Auth/AuthDisable": "root",
  "/etcdserverpb.Auth/UserAdd": "root",
  "/etcdserverpb.Auth/UserGet": "content",
  "/etcdserverpb.Auth/UserList": "root",
  "/etcdserverpb.Auth/UserDelete": "root",
  "/etcdserverpb.Auth/UserChangePassword": "root",
  "/etcdserverpb.Auth/UserGrantRole": "root",
  "/etcdserverpb.Auth/UserRevokeRole": "root",
  "/etcdserverpb.Auth/RoleAdd": "root",
  "/etcdserverpb.Auth/RoleGet": "content",
  "/etcdserverpb.Auth/RoleList": "root",
  "/etcdserverpb.Auth/RoleDelete": "root",
  "/etcdserverpb.Auth/RoleGrantPermission": "root",
  "/etcdserverpb.Auth/RoleRevokePermission": "root",
  "/grpc.health.v1.Health/Check": "open",
  "/grpc.health.v1.Health/Watch": "open",
};
