/** Parses and validates the membership protocol's requests, replies and stored records, with size limits. */
import { lookup } from "@coracle/base";
import { WhitewaterError } from "../errors.ts";
import type {
  Ballot,
  BootstrapAction,
  BootstrapRequest,
  BootstrapState,
  InitialCluster,
  MemberIdentity,
  MembershipStatus,
  PodLocation,
  PodReport,
  Vote,
} from "./types.ts";

const MAX_LIST_LENGTH = 1000;
const MAX_TEXT_LENGTH = 300;

type Fields = Readonly<Record<string, unknown>>;

const malformed = (label: string): never => {
  throw new WhitewaterError("malformed", `A peer's message is malformed: ${label}.`);
};

const fieldsOf = (value: unknown, label: string): Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? (value as Fields)
    : malformed(`${label} is not an object`);

const parseText = (value: unknown, label: string): string =>
  typeof value === "string" && value.length <= MAX_TEXT_LENGTH ? value : malformed(`${label} is not a short text`);

const parseName = (value: unknown, label: string): string =>
  /^[\w][\w.:[\]-]*$/.test(parseText(value, label)) ? (value as string) : malformed(`${label} is not a name`);

const parseCount = (value: unknown, label: string): number =>
  Number.isSafeInteger(value) && (value as number) >= 0 ? (value as number) : malformed(`${label} is not a number`);

function parseList<T>(value: unknown, label: string, parse: (item: unknown) => T): readonly T[] {
  return Array.isArray(value) && value.length <= MAX_LIST_LENGTH
    ? value.map(parse)
    : malformed(`${label} is not a short list`);
}

/** `at` is a pod's address by IP. Older versions leave it out. */
const parseIpAddress = (at: unknown): Pick<PodLocation, "at"> =>
  at === undefined ? {} : { at: parseAddress(at, "at") };

/** A host name, or an IPv6 address in brackets, with its port. */
const parseAddress = (value: unknown, label: string): string =>
  /^(\w|\[)[\w.:[\]-]*$/.test(parseText(value, label)) ? (value as string) : malformed(`${label} is not an address`);

const parseLocation = (value: unknown): PodLocation => {
  const fields = fieldsOf(value, "whereabouts");
  return {
    name: parseName(fields.name, "name"),
    address: parseAddress(fields.address, "address"),
    ...parseIpAddress(fields.at),
  };
};

export const parseMemberIdentity = (value: unknown): MemberIdentity => {
  const fields = fieldsOf(value, "member");
  return {
    id: parseName(fields.id, "id"),
    name: parseName(fields.name, "name"),
    address: parseAddress(fields.address, "address"),
  };
};

const parseBallot = (value: unknown): Ballot => {
  const { round, disk } = fieldsOf(value, "ballot");
  return { round: parseCount(round, "round"), disk: parseText(disk, "disk") };
};

const parseInitialCluster = (value: unknown): InitialCluster => {
  const { clusterId, seats } = fieldsOf(value, "roster");
  return { clusterId: parseName(clusterId, "clusterId"), seats: parseList(seats, "seats", parseMemberIdentity) };
};

const parseVote = (value: unknown): Vote => {
  const fields = fieldsOf(value, "vote");
  return { ballot: parseBallot(fields.ballot), roster: parseInitialCluster(fields.roster) };
};

const actionParsers: Readonly<Record<string, (fields: Fields) => BootstrapAction>> = {
  standing: () => ({ kind: "standing" }),
  join: () => ({ kind: "join" }),
  prepare: (fields) => ({ kind: "prepare", ballot: parseBallot(fields.ballot) }),
  accept: (fields) => ({ kind: "accept", vote: parseVote(fields.vote) }),
  form: (fields) => ({ kind: "form", vote: parseVote(fields.vote) }),
};

/** Throws WhitewaterError `malformed`, like the other functions here. */
export function parseBootstrapRequest(value: unknown): BootstrapRequest {
  const { from, at, ask: action } = fieldsOf(value, "question");
  const fields = fieldsOf(action, "ask");
  const parse = lookup(actionParsers, parseText(fields.kind, "kind"));
  return {
    from: parseMemberIdentity(from),
    ...parseIpAddress(at),
    ask: parse ? parse(fields) : malformed("an unknown question"),
  };
}

const statuses: readonly MembershipStatus[] = ["member", "removed", "absent", "unknown"];

const parseClusterReport = (value: unknown): NonNullable<PodReport["cluster"]> => {
  const { hasLeader, you: askerStatus } = fieldsOf(value, "cluster");
  return {
    ...parseInitialCluster(value),
    hasLeader: hasLeader === true,
    you: statuses.find((status) => status === askerStatus) ?? malformed("an unknown verdict"),
  };
};

export function parsePodReport(value: unknown): PodReport {
  const { self, at, size, promised, accepted, cluster, known } = fieldsOf(value, "report");
  return {
    self: parseMemberIdentity(self),
    ...parseIpAddress(at),
    size: parseCount(size, "size"),
    promised: parseBallot(promised),
    known: parseList(known, "known", parseLocation),
    ...(accepted !== undefined && { accepted: parseVote(accepted) }),
    ...(cluster !== undefined && { cluster: parseClusterReport(cluster) }),
  };
}

export function parseRecord(value: unknown): BootstrapState {
  const { disk, promised, accepted, cluster } = fieldsOf(value, "record");
  return {
    disk: parseName(disk, "disk"),
    promised: parseBallot(promised),
    ...(accepted !== undefined && { accepted: parseVote(accepted) }),
    ...(cluster !== undefined && { cluster: parseInitialCluster(cluster) }),
  };
}
