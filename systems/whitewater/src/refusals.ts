/** All refusals: our code, gRPC's status, and etcd's message, which etcd's clients compare word by word. */
import { WhitewaterError } from "./errors.ts";

export const grpc = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalid: 3,
  deadline: 4,
  notFound: 5,
  exists: 6,
  denied: 7,
  exhausted: 8,
  precondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

export const refusals = {
  "empty-key": [grpc.invalid, "etcdserver: key is not provided"],
  "key-not-found": [grpc.invalid, "etcdserver: key not found"],
  "value-provided": [grpc.invalid, "etcdserver: value is provided"],
  "lease-provided": [grpc.invalid, "etcdserver: lease is provided"],
  "too-many-ops": [grpc.invalid, "etcdserver: too many operations in txn request"],
  "duplicate-key": [grpc.invalid, "etcdserver: duplicate key given in txn request"],
  "invalid-sort": [grpc.invalid, "etcdserver: invalid sort option"],
  "stream-sorted": [grpc.unimplemented, "RangeStream does not support custom sort orders"],
  "stream-filtered": [grpc.unimplemented, "RangeStream does not support revision filters"],
  compacted: [grpc.outOfRange, "etcdserver: mvcc: required revision has been compacted"],
  "future-revision": [grpc.outOfRange, "etcdserver: mvcc: required revision is a future revision"],
  "no-space": [grpc.exhausted, "etcdserver: mvcc: database space exceeded"],
  "lease-not-found": [grpc.notFound, "etcdserver: requested lease not found"],
  "lease-exists": [grpc.precondition, "etcdserver: lease already exists"],
  "lease-ttl-too-large": [grpc.outOfRange, "etcdserver: too large lease TTL"],
  "member-exists": [grpc.precondition, "etcdserver: member ID already exist"],
  "peer-url-exists": [grpc.precondition, "etcdserver: Peer URLs already exists"],
  "member-not-enough-started": [
    grpc.precondition,
    "etcdserver: re-configuration failed due to not enough started members",
  ],
  "member-bad-urls": [grpc.invalid, "etcdserver: given member URLs are invalid"],
  "member-not-found": [grpc.notFound, "etcdserver: member not found"],
  "member-not-learner": [grpc.precondition, "etcdserver: can only promote a learner member"],
  "learner-not-ready": [
    grpc.precondition,
    "etcdserver: can only promote a learner member which is in sync with leader",
  ],
  "request-too-large": [grpc.invalid, "etcdserver: request is too large"],
  // In the following cases etcd runs out of memory, so it has no messages for them.
  "answer-too-large": [grpc.exhausted, "whitewater: the answer is too large; ask for less at once, with a limit"],
  "answer-left-out": [
    grpc.unknown,
    "whitewater: the transaction was carried out, but its answer is too large; don't repeat it, and read the keys with a limit",
  ],
  "answer-dropped": [
    grpc.aborted,
    "whitewater: the answer was read too slowly, and the store needs its memory; what the request has changed stays changed",
  ],
  "txn-too-wide": [
    grpc.exhausted,
    "whitewater: the ranges of this transaction span too many keys in all, so nothing was done; narrow them, or split it",
  ],
  "several-requests": [
    grpc.invalid,
    "whitewater: an operation of this transaction has several requests, so nothing was done; list each by itself",
  ],
  "accounts-too-large": [grpc.exhausted, "whitewater: users and roles take 16 MiB already; delete some first"],
  "answers-unread": [
    grpc.exhausted,
    "whitewater: too much is kept for this client; read the answers that wait, then ask again",
  ],
  "deletion-too-large": [
    grpc.exhausted,
    "whitewater: memory is too short to record so many deletions, so nothing was deleted; compact first, or delete fewer keys at once",
  ],
  "not-open": [grpc.unavailable, "whitewater: clients are not served yet"],
  "store-closed": [grpc.unavailable, "whitewater: this store is closed"],
  loading: [grpc.unavailable, "whitewater: this member is loading a snapshot; ask another one, or again later"],
  "too-many-requests": [grpc.exhausted, "etcdserver: too many requests"],
  "replacement-gone": [
    grpc.notFound,
    "whitewater: this restore was given up, since another one began or nothing came for too long; begin anew",
  ],
  "replacement-incomplete": [grpc.precondition, "whitewater: not all parts of the copy are there; begin anew"],
  "not-empty": [grpc.precondition, "whitewater: there are keys already"],
  // etcd's process ends in this case.
  "unknown-alarm": [grpc.invalid, "whitewater: there is no such alarm, or nothing such can be done with it"],
  "protected-mode": [
    grpc.denied,
    "whitewater: public addresses are refused while authentication is off; turn it on, or add yours to TRUSTED_NETWORKS",
  ],
  "auth-not-enabled": [grpc.precondition, "etcdserver: authentication is not enabled"],
  "root-user-not-exist": [grpc.precondition, "etcdserver: root user does not exist"],
  "root-role-not-exist": [grpc.precondition, "etcdserver: root user does not have root role"],
  "user-exists": [grpc.precondition, "etcdserver: user name already exists"],
  "user-empty": [grpc.invalid, "etcdserver: user name is empty"],
  "user-not-found": [grpc.precondition, "etcdserver: user name not found"],
  "role-exists": [grpc.precondition, "etcdserver: role name already exists"],
  "role-not-found": [grpc.precondition, "etcdserver: role name not found"],
  "role-empty": [grpc.invalid, "etcdserver: role name is empty"],
  "auth-failed": [grpc.invalid, "etcdserver: authentication failed, invalid user ID or password"],
  "no-password-user": [grpc.unknown, "auth: authentication failed, password was given for no password user"],
  "password-too-long": [grpc.unknown, "bcrypt: password length exceeds 72 bytes"],
  "invalid-password-hash": [grpc.invalid, "auth: hashedPassword must be a bcrypt hash of cost 4 to 16, in base64"],
  "permission-not-given": [grpc.invalid, "etcdserver: permission not given"],
  "permission-denied": [grpc.denied, "etcdserver: permission denied"],
  "role-not-granted": [grpc.precondition, "etcdserver: role is not granted to the user"],
  "permission-not-granted": [grpc.precondition, "etcdserver: permission is not granted to the role"],
  "invalid-auth-token": [grpc.unauthenticated, "etcdserver: invalid auth token"],
  "invalid-auth-management": [grpc.invalid, "etcdserver: invalid auth management"],
  "auth-old-revision": [grpc.invalid, "etcdserver: revision of auth store is old"],
  "verify-only": [grpc.unknown, "auth: token signing attempted with verify-only key"],
  "users-not-known": [
    grpc.precondition,
    "whitewater: not all members are known to be of a version that has users and roles",
  ],
  "no-leader": [grpc.unavailable, "etcdserver: no leader"],
  "not-leader": [grpc.precondition, "etcdserver: not leader"],
  "leader-changed": [grpc.unavailable, "etcdserver: leader changed"],
  "bad-leader-transferee": [grpc.precondition, "etcdserver: bad leader transferee"],
  stopped: [grpc.unavailable, "etcdserver: server stopped"],
  timeout: [grpc.unavailable, "etcdserver: request timed out"],
  unhealthy: [grpc.unavailable, "etcdserver: unhealthy cluster"],
  corrupt: [grpc.dataLoss, "etcdserver: corrupt cluster"],
  canceled: [grpc.canceled, "etcdserver: request canceled"],
  "bad-json": [grpc.invalid, "whitewater: the request is not valid JSON"],
  "invalid-downgrade": [grpc.invalid, "etcdserver: invalid downgrade target version"],
  "bad-downgrade-version": [grpc.invalid, "etcdserver: wrong downgrade target version format"],
  "no-downgrade": [grpc.precondition, "etcdserver: no inflight downgrade job"],
  "session-expired": [grpc.unknown, "mutex: session is expired"],
  "no-election-leader": [grpc.unknown, "election: no leader"],
  "not-election-leader": [grpc.unknown, "election: not leader"],
  "no-leader-key": [grpc.unknown, '"leader" field must be provided'],
  malformed: [grpc.internal, "grpc: error while unmarshalling request"],
} as const satisfies Readonly<Record<string, readonly [number, string]>>;

export type Refusal = keyof typeof refusals;

/** `detail` is appended to etcd's message. */
export const refuse = (refusal: Refusal, options?: ErrorOptions, detail?: string): WhitewaterError =>
  new WhitewaterError(refusal, refusals[refusal][1] + (detail === undefined ? "" : `: ${detail}`), options);

export const isRefusal = (code: string): code is Refusal => code in refusals;
