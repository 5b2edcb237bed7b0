/**
 * Who is accepted as a member: from the first moment of a new kvstore, and during an upgrade from members that have no
 * secret.
 */
import { createElection, type LogFields, memoryLease, silentLogger } from "@coracle/pod";
import { afterEach, describe, expect, it } from "vitest";
import {
  isProofRequired,
  PeerAuthRollout,
  PROOF_ANNOTATION,
  statusMessageOf,
  unprovenMembers,
} from "../src/node/peer-auth.ts";

const lease = (value?: string, epoch = 3) => ({
  epoch,
  annotations: value === undefined ? {} : { [PROOF_ANNOTATION]: value },
});

describe("authentication between members", () => {
  it.each([
    ["known", undefined, true, "a new kvstore, or the Lease not read yet"],
    ["known", lease(undefined, 0), true, "no Lease"],
    ["known", lease(), false, "the Lease of an older kvstore"],
    ["known", lease("required"), true, "the upgrade is over"],
    ["known", lease("optional"), false, "made optional by the operator"],
    ["known", lease("anything"), true, "an unknown annotation value"],
    ["unknown", undefined, true, "the secret not read yet"],
    ["absent", undefined, false, "older manifests"],
    ["absent", lease(), false, "older manifests, an older Lease"],
    ["absent", lease("required"), true, "the Secret is gone or closed to this pod"],
  ] as const)("with the secret %s and the Lease %o is required: %s (%s)", (secret, record, isRequired) => {
    expect(isProofRequired(secret, record)).toBe(isRequired);
  });

  it("is reported as missing for each unauthenticated pod up to the highest ordinal", () => {
    const missing = (shown: string[], ...proven: string[]) =>
      unprovenMembers("kv", shown, (name) => proven.includes(name));
    expect(missing(["kv-0", "kv-1", "kv-2"], "kv-1", "kv-2")).toEqual(["kv-0"]);
    expect(missing(["kv-2"], "kv-2")).toEqual(["kv-0", "kv-1"]);
    expect(missing(["kv-0", "kv-1", "another-7", "kv-x"], "kv-0", "kv-1")).toEqual([]);
    expect(missing(["kv-0", "kv-999999999"], "kv-0")).toHaveLength(10);
  });

  it("selects the log message for the operator from the secret, the Lease and the unauthenticated members", () => {
    expect(statusMessageOf("absent", lease(), [])).toBe("unprotected");
    expect(statusMessageOf("absent", lease("required"), [])).toBe("shutOut");
    expect(statusMessageOf("known", lease(), ["kv-0"])).toBe("open");
    expect(statusMessageOf("known", lease(), [])).toBe("allProven");
    expect(statusMessageOf("known", lease("optional"), [])).toBe("optional");
    expect(statusMessageOf("known", lease("required"), ["kv-0"])).toBeUndefined();
  });
});

let stop = async (): Promise<void> => undefined;
afterEach(() => stop());

/** Starts the primary `kv-0` of three members. With `isUpgrade`, an older member has left a Lease. */
async function primary(isUpgrade: boolean) {
  const access = memoryLease("kv");
  const signal = new AbortController().signal;
  if (isUpgrade) await access.create({ metadata: { name: "kv" }, spec: { leaseTransitions: 1 } }, signal);
  const output: [string, LogFields | undefined][] = [];
  const note = (text: string, fields?: LogFields) => void output.push([text, fields]);
  const peerAuth = new PeerAuthRollout({
    id: "kv-0",
    set: "kv",
    secret: { values: () => ["a secret of the members"], state: () => "known" },
    election: () => election,
    peers: () => [{ id: "kv-1" }, { id: "kv-2" }],
    logger: { ...silentLogger, info: note, warn: note },
  });
  const election = createElection({
    access,
    identity: { name: "kv-0", incarnation: "one" },
    timing: { leaseDurationMs: 1000 },
    candidacy: (record) => peerAuth.annotate(record, {}),
  });
  stop = () => election.stop();
  await election.start();
  await expect.poll(() => election.term !== undefined).toBe(true);
  const written = async () => (await access.read(signal))?.metadata?.annotations?.[PROOF_ANNOTATION];
  return { peerAuth, said: output, written };
}

describe("a primary", () => {
  it("requires members to authenticate from the start on a new Lease", async () => {
    const { peerAuth, written } = await primary(false);
    expect(await written()).toBe("required");
    expect(peerAuth.proof.isRequired?.()).toBe(true);
  });

  it("admits unauthenticated older members until all are upgraded, and never again", async () => {
    const { peerAuth, said: output, written } = await primary(true);
    peerAuth.proof.dialled?.("kv-1", true);
    peerAuth.proof.dialled?.("kv-2", false);
    await peerAuth.check();
    await peerAuth.check();
    expect(output).toEqual([["Members without proof are let in until all are upgraded.", { waitsFor: ["kv-2"] }]]);
    expect([await written(), peerAuth.proof.isRequired?.()]).toEqual([undefined, false]);
    peerAuth.proof.dialled?.("kv-2", true);
    await peerAuth.check();
    expect([await written(), peerAuth.proof.isRequired?.()]).toEqual(["required", true]);
    peerAuth.proof.dialled?.("kv-2", false);
    await peerAuth.check();
    expect([await written(), peerAuth.proof.isRequired?.()]).toEqual(["required", true]);
  });
});
