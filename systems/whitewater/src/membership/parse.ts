/** Parses and validates the membership protocol's requests, replies and stored records, with size limits. */
import { WhitewaterError } from "../errors.ts";
import type {
  Ballot,
  BootstrapAction,
  BootstrapRequest,
  DiskRecord,
  InitialCluster,
  MemberIdentity,
  MembershipStatus,
  PodLocation,
  PodReport,
  Vote,
} from "./types.ts";

const MAX_LIST_LENGTH = 1000;
const MAX_TEXT = 300;

type Fields = Readonly<Record<string, unknown>>;

const bad = (what: string): never => {
  throw new WhitewaterError("malformed", `A peer's message is malformed: ${what}.`);
};

const fieldsOf = (value: unknown, what: string): Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? (value as Fields)
    : bad(`${what} is not an object`);

const text = (value: unknown, what: string): string =>
  typeof value === "string" && value.length <= MAX_TEXT ? value : bad(`${what} is not a short text`);

const name = (value: unknown, what: string): string =>
  /^[\w][\w.:[\]-]*$/.test(text(value, what)) ? (value as string) : bad(`${what} is not a name`);

const count = (value: unknown, what: string): number =>
  Number.isSafeInteger(value) && (value as number) >= 0 ? (value as number) : bad(`${what} is not a number`);

function list<T>(value: unknown, what: string, parse: (item: unknown) => T): readonly T[] {
  return Array.isArray(value) && value.length <= MAX_LIST_LENGTH
    ? value.map(parse)
    : bad(`${what} is not a short list`);
}

/** `at` is a pod's address by IP. Older versions leave it out. */
const atOf = (at: unknown): Pick<PodLocation, "at"> => (at === undefined ? {} : { at: address(at, "at") });

/** A host name, or an IPv6 address in brackets, with its port. */
const address = (value: unknown, what: string): string =>
  /^(\w|\[)[\w.:[\]-]*$/.test(text(value, what)) ? (value as string) : bad(`${what} is not an address`);

const location = (value: unknown): PodLocation => {
  const fields = fieldsOf(value, "whereabouts");
  return { name: name(fields.name, "name"), address: address(fields.address, "address"), ...atOf(fields.at) };
};

export const parseMemberIdentity = (value: unknown): MemberIdentity => {
  const fields = fieldsOf(value, "seat");
  return { id: name(fields.id, "id"), name: name(fields.name, "name"), address: address(fields.address, "address") };
};

const ballot = (value: unknown): Ballot => {
  const { round, disk } = fieldsOf(value, "ballot");
  return { round: count(round, "round"), disk: text(disk, "disk") };
};

const roster = (value: unknown): InitialCluster => {
  const { clusterId, seats } = fieldsOf(value, "roster");
  return { clusterId: name(clusterId, "clusterId"), seats: list(seats, "seats", parseMemberIdentity) };
};

const vote = (value: unknown): Vote => {
  const fields = fieldsOf(value, "vote");
  return { ballot: ballot(fields.ballot), roster: roster(fields.roster) };
};

const actionParsers: Readonly<Record<string, (fields: Fields) => BootstrapAction>> = {
  standing: () => ({ kind: "standing" }),
  join: () => ({ kind: "join" }),
  prepare: (fields) => ({ kind: "prepare", ballot: ballot(fields.ballot) }),
  accept: (fields) => ({ kind: "accept", vote: vote(fields.vote) }),
  form: (fields) => ({ kind: "form", vote: vote(fields.vote) }),
};

/** Throws WhitewaterError `malformed`, like the other functions here. */
export function parseBootstrapRequest(value: unknown): BootstrapRequest {
  const { from, at, ask: action } = fieldsOf(value, "question");
  const fields = fieldsOf(action, "ask");
  const parse = actionParsers[text(fields.kind, "kind")];
  return { from: parseMemberIdentity(from), ...atOf(at), ask: parse ? parse(fields) : bad("an unknown question") };
}

const statuses: readonly MembershipStatus[] = ["member", "removed", "absent", "unknown"];

const clusterOf = (value: unknown): NonNullable<PodReport["cluster"]> => {
  const { hasLeader, you } = fieldsOf(value, "cluster");
  return {
    ...roster(value),
    hasLeader: hasLeader === true,
    you: statuses.find((status) => status === you) ?? bad("an unknown verdict"),
  };
};

export function parsePodReport(value: unknown): PodReport {
  const { self, at, size, promised, accepted, cluster, known } = fieldsOf(value, "report");
  return {
    self: parseMemberIdentity(self),
    ...atOf(at),
    size: count(size, "size"),
    promised: ballot(promised),
    known: list(known, "known", location),
    ...(accepted !== undefined && { accepted: vote(accepted) }),
    ...(cluster !== undefined && { cluster: clusterOf(cluster) }),
  };
}

export function parseRecord(value: unknown): DiskRecord {
  const { disk, promised, accepted, cluster } = fieldsOf(value, "record");
  return {
    disk: name(disk, "disk"),
    promised: ballot(promised),
    ...(accepted !== undefined && { accepted: vote(accepted) }),
    ...(cluster !== undefined && { cluster: roster(cluster) }),
  };
}
