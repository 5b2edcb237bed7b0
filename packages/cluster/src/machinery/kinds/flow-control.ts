/**
 * The kinds of API Priority and Fairness. This cluster serves requests in the order in which they come, so it only
 * stores the objects.
 */
import { setDefaults } from "../defaulting.ts";
import { ageColumn, column, count, NONE, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid } from "../validation/field-error.ts";
import { oneOf, present } from "../validation/rules.ts";
import { warnOnWrite } from "./warn-on-write.ts";

const API_VERSION = "flowcontrol.apiserver.k8s.io/v1";
const admit = warnOnWrite(
  "this cluster has no API Priority and Fairness: the object is stored, and requests are served in the order in which they come",
);

export const flowSchema: Kind = {
  apiVersion: API_VERSION,
  kind: "FlowSchema",
  plural: "flowschemas",
  scope: "Cluster",
  subresources: ["status"],
  hasGeneration: true,
  defaults({ spec }) {
    if (spec) setDefaults(spec, { matchingPrecedence: 1000 });
  },
  admit,
  validate: ({ spec = {} }) => [
    ...validatePrecedence("spec.matchingPrecedence", spec.matchingPrecedence),
    ...present("spec.priorityLevelConfiguration.name", spec.priorityLevelConfiguration?.name),
  ],
  printer: {
    // The order in which flow schemas are matched against a request.
    order: (a, b) => a.spec.matchingPrecedence - b.spec.matchingPrecedence,
    ...printer<ApiObject>(
      nameColumn,
      column("PriorityLevel", ({ spec }) => spec?.priorityLevelConfiguration?.name ?? ""),
      count("MatchingPrecedence", ({ spec }) => spec?.matchingPrecedence ?? 0),
      column("DistinguisherMethod", ({ spec }) => spec?.distinguisherMethod?.type ?? NONE),
      ageColumn,
      column("MissingPL", missingLevel),
    ),
  },
};

const validatePrecedence = (field: string, value: number): FieldError[] =>
  value >= 1 && value <= 10000
    ? []
    : [invalid(field, value ?? 0, "must be a positive value less than or equal to 10000")];

function missingLevel({ status }: ApiObject): string {
  const conditions: readonly { type: string; status: string }[] = status?.conditions ?? [];
  return conditions.find(({ type }) => type === "Dangling")?.status ?? "?";
}

export const priorityLevelConfiguration: Kind = {
  apiVersion: API_VERSION,
  kind: "PriorityLevelConfiguration",
  plural: "prioritylevelconfigurations",
  scope: "Cluster",
  subresources: ["status"],
  hasGeneration: true,
  defaults: defaultLevel,
  admit,
  validate: ({ spec = {} }) => [
    ...oneOf("spec.type", spec.type ?? "", ["Exempt", "Limited"]),
    ...(spec.type === "Limited"
      ? oneOf("spec.limited.limitResponse.type", spec.limited?.limitResponse?.type ?? "", ["Queue", "Reject"])
      : []),
  ],
  printer: printer<ApiObject>(
    nameColumn,
    column("Type", ({ spec }) => spec?.type ?? ""),
    column("NominalConcurrencyShares", ({ spec }) => spec?.limited?.nominalConcurrencyShares ?? NONE),
    column("Queues", (level) => queuingOf(level).queues ?? NONE),
    column("HandSize", (level) => queuingOf(level).handSize ?? NONE),
    column("QueueLengthLimit", (level) => queuingOf(level).queueLengthLimit ?? NONE),
    ageColumn,
  ),
};

function defaultLevel(level: ApiObject): void {
  const { spec } = setDefaults(level, { status: {} });
  if (spec?.type === "Limited") {
    spec.limited = setDefaults(spec.limited ?? {}, { nominalConcurrencyShares: 30, lendablePercent: 0 });
    const queuing = spec.limited.limitResponse?.queuing;
    if (queuing) setDefaults(queuing, { queues: 64, handSize: 8, queueLengthLimit: 50 });
  } else if (spec?.type === "Exempt")
    spec.exempt = setDefaults(spec.exempt ?? {}, { nominalConcurrencyShares: 0, lendablePercent: 0 });
}

const queuingOf = ({ spec }: ApiObject): ApiObject => spec?.limited?.limitResponse?.queuing ?? {};
