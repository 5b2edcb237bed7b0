/** Episodes about single calls: those that are refused, those that are given up, and those that are read late. */
import { setTimeout as delay } from "node:timers/promises";
import { ANY } from "../../../anomalies/differences.ts";
import { isDrillError } from "../../../errors.ts";
import { reasonOf } from "../../../wait.ts";
import type { RequestOp, Response } from "../../etcd-messages.ts";
import { get, put, rangeOf, txn } from "../etcd-requests.ts";
import { FUTURE_REVISION, UNKNOWN_LEASE } from "../preludes.ts";
import type { Episodes } from "./dialog.ts";
import type { EtcdStage } from "./etcd-stage.ts";

type Refusal = readonly [what: string, error: RegExp, send: () => Promise<unknown>];

/** The key `a` exists and has the lease, and `b` does not exist. */
function refusalsOf(stage: EtcdStage, lease: string): Refusal[] {
  const { etcd, dialog } = stage;
  const [a = "", b = "", c = ""] = ["a", "b", "c"].map(dialog.key);
  const afterWrite = (what: string, error: RegExp, last: RequestOp): Refusal => {
    const first = dialog.random.pick([put(a, "refused"), put(b, "refused", lease), { deleteRange: { key: a } }]);
    const nested = dialog.random.chance(0.3) ? { txn: { compare: [], success: [last] } } : last;
    return [`a transaction with ${what}`, error, () => txn(etcd, [first, nested])];
  };
  const compaction: Refusal = [
    "a compaction at a future revision",
    /future/,
    () => etcd.call("KV/Compact", { revision: FUTURE_REVISION }),
  ];
  return [
    afterWrite("an unknown lease", /lease not found/, put(c, "refused", UNKNOWN_LEASE)),
    afterWrite("ignore_value for a missing key", /key not found/, { put: { key: c, ignoreValue: true } }),
    afterWrite("an empty key", /key is not provided/, put("", "refused")),
    ["a transaction that puts a key twice", /duplicate key/, () => txn(etcd, [put(a, "refused"), put(a, "twice")])],
    [
      "a transaction that puts and deletes a key",
      /duplicate key/,
      () => txn(etcd, [put(b, "refused"), { deleteRange: { key: a, rangeEnd: c } }]),
    ],
    [
      "a put with an unknown lease",
      /lease not found/,
      () => etcd.call("KV/Put", { key: a, value: "refused", lease: UNKNOWN_LEASE }),
    ],
    ["ignore_lease for a missing key", /key not found/, () => etcd.call("KV/Put", { key: b, ignoreLease: true })],
    ["a second grant of a lease's id", /already exists/, () => etcd.call("Lease/LeaseGrant", { id: lease, ttl: 60 })],
    [
      "the revocation of an unknown lease",
      /lease not found/,
      () => etcd.call("Lease/LeaseRevoke", { id: UNKNOWN_LEASE }),
    ],
    // In etcd, only the member that was asked looks at the reads. The others apply the write, and diverge (18667).
    ...(stage.mayBeEtcd
      ? []
      : [afterWrite("a read at a future revision", /future/, { range: { key: c, revision: FUTURE_REVISION } })]),
    // A store that took it would lose its history.
    ...(stage.isEmbedded && !stage.mayBeEtcd ? [compaction] : []),
  ];
}

async function refusedRequests(stage: EtcdStage): Promise<void> {
  const { etcd, dialog } = stage;
  const [key, all] = [dialog.key("a"), { key: dialog.key("a"), rangeEnd: dialog.key("d") }];
  const { id: lease } = await stage.grant();
  const { revision } = await txn(etcd, [put(key, "kept", lease)]);
  const watch = stage.open("Watch/Watch");
  watch.send({ createRequest: { ...all, startRevision: revision + 1 } });
  const pair = { key, value: "kept", lease, version: 1, createRevision: revision, modRevision: revision };
  const third = dialog.variant([0, 1, 2]);
  for (const [what, error, send] of refusalsOf(stage, lease).filter((_, n) => n % 3 === third)) {
    const found = await send().then(
      () => "a success",
      (cause: unknown) => (error.test(reasonOf(cause)) ? "an error" : Promise.reject(cause)),
    );
    dialog.expect({ broken: `accepted ${what}, which it must refuse` }, "the reply", "an error", found);
    const check = { broken: `refused ${what}, but applied a part of it` };
    dialog.expect(check, "a read of the keys", [pair], (await etcd.call("KV/Range", all)).kvs);
  }
  await stage.revoke(lease);
  const check = { broken: "changed which keys a lease has, by a request that it refused" };
  dialog.expect(check, "the number of keys after the lease's end", 0, (await etcd.call("KV/Range", all)).count);
  const invented = { kind: "invented-event", broken: "sent a watch the event of a request that it had refused" };
  for (let isOver = false; !isOver;) {
    const { events, canceled } = await stage.nextOf(
      watch,
      { broken: "let a watch fall silent after refused requests" },
      "an event",
    );
    const found = events.map(({ kv, isDeletion }) => `${isDeletion ? "the deletion of" : "a put to"} ${kv.key}`);
    if (events.length > 0) dialog.expect(invented, "the first events", [`the deletion of ${key}`], found);
    isOver = canceled || events.length > 0;
  }
}

const CALLS = 12;
const valuesIn = ({ responses }: Response<"KV/Txn">) => responses.map(({ range }) => range?.kvs[0]?.value ?? null);

/** A server may serve several calls together, and must not let one client's impatience reach the others. */
async function canceledCalls(stage: EtcdStage): Promise<void> {
  const { etcd, dialog } = stage;
  const { random } = dialog;
  const [a = "", b = "", marker = "", half = ""] = ["a", "b", "marker", "half"].map(dialog.key);
  const impatient = random.chance(0.3) ? stage.connect() : etcd;
  await txn(impatient, [put(marker, "written")]);
  const truncated = stage.open("KV/Put", impatient);
  stage.note(`a put to ${half} lacks its last bytes`);
  truncated.sendTruncated({ key: half, value: "x".repeat(8), prevKv: true }, random.pick([1, 2, 2, 12]));
  truncated.end();
  const reads = [get(a), get(b), get(marker), get(half)];
  const requestOf = (n: number) => ({
    compare: [],
    success: random.chance(0.3) ? [put(a, `${n}`), put(b, `${n}`), ...reads] : reads,
  });
  const calls = Array.from({ length: CALLS }, (_, n) => {
    const isGivenUp = random.chance(0.5);
    const deadlineMs = isGivenUp && random.chance(0.3) ? 1 + random.int(3) : undefined;
    return { isGivenUp, ...stage.begin("KV/Txn", requestOf(n), isGivenUp ? impatient : etcd, deadlineMs) };
  });
  await delay(random.int(3));
  stage.note("the client gives up about half of these calls");
  if (impatient !== etcd) impatient.close();
  else for (const { isGivenUp, cancel } of calls) if (isGivenUp) cancel();
  const others = {
    broken: "failed a call, or never answered it, because other calls were canceled",
    needsRepeat: true,
  };
  const last = () => stage.begin("KV/Txn", { compare: [], success: reads });
  for (const next of [...calls.filter(({ isGivenUp }) => !isGivenUp).map((call) => () => call), last]) {
    const reply = await dialog.inTime(stage, others, "the reply", next().reply).catch((error: unknown) => {
      const isCanceled = isDrillError(error, "bad-plan") && /cancel/i.test(reasonOf(error));
      if (isCanceled) dialog.expect(others, "the reply", "a success", "the error of a cancellation");
      throw error;
    });
    const [first, second, marked, cut] = valuesIn(reply).slice(-reads.length);
    dialog.expect(
      { broken: "applied half of a transaction whose client had given up" },
      `the value of ${b}`,
      first,
      second,
    );
    dialog.expect(
      { kind: "stale-read", broken: "missed an acknowledged write while calls were canceled" },
      `the value of ${marker}`,
      "written",
      marked,
    );
    dialog.expect({ broken: "applied a request whose last bytes never came" }, `the value of ${half}`, null, cut);
  }
}

/** Far more than a stream's window, and less than the drill's limit for a reply. */
const LARGE = { keys: 6, bytes: 2000, reads: 50 };

async function slowReader(stage: EtcdStage): Promise<void> {
  const { etcd, dialog } = stage;
  const keys = Array.from({ length: LARGE.keys }, (_, n) => dialog.key(`k${n}`));
  const range = rangeOf(dialog.key("k"));
  const write = (letter: string) =>
    txn(
      etcd,
      keys.map((key) => put(key, letter.repeat(LARGE.bytes))),
    );
  await write("a");
  const call = stage.open("KV/Txn");
  call.send({ compare: [], success: Array(LARGE.reads).fill({ range }) });
  call.end();
  stage.note("the client does not read the reply yet");
  await write("b");
  await dialog.linger();
  const deletion = await etcd.call("KV/DeleteRange", range);
  dialog.expect(
    { broken: "lost keys while a reply was not read" },
    "the number of deleted keys",
    LARGE.keys,
    deletion.deleted,
  );
  // A member may drop such a reply to free its memory.
  const { value: reply } = await call.replies.next();
  const found = (reply as Response<"KV/Txn"> | undefined)?.responses.map(({ range: each }) =>
    (each?.kvs ?? [])
      .map(({ value }) => (value === value.charAt(0).repeat(LARGE.bytes) ? value.charAt(0) : "?"))
      .join(""),
  );
  const state = ["a", "b", ""].map((letter) => letter.repeat(LARGE.keys)).find((each) => each === found?.[0]);
  const check = { broken: "mixed several revisions in a reply that its client read late" };
  dialog.expect(check, "the values", found ? Array(LARGE.reads).fill(state ?? "all alike") : ANY, found);
}

export const CALL_EPISODES: Episodes<EtcdStage> = {
  "refused requests": { weight: 6, play: refusedRequests },
  "canceled calls": { play: canceledCalls },
  "slow reader": { weight: 1, lingers: true, play: slowReader },
};
