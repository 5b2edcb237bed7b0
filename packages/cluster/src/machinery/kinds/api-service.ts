import { setDefaults } from "../defaulting.ts";
import { subdomainProblems } from "../name-formats.ts";
import { ageColumn, column, nameColumn, printer } from "../print/columns.ts";
import type { Kind, WriteContext } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid, required } from "../validation/field-error.ts";
import { portNumber, present } from "../validation/rules.ts";
import { statusWith } from "./status.ts";

/** An APIService says which server serves a version of an API group: this one, or one behind a Service. */
export const apiService: Kind = {
  apiVersion: "apiregistration.k8s.io/v1",
  kind: "APIService",
  plural: "apiservices",
  scope: "Cluster",
  categories: ["api-extensions"],
  subresources: ["status"],
  nameRule: "pathSegment",
  defaults({ spec }) {
    if (spec?.service) setDefaults(spec.service, { port: 443 });
  },
  prepare,
  validate,
  printer: printer<ApiObject>(
    nameColumn,
    column("Service", ({ spec }) => (spec?.service ? `${spec.service.namespace}/${spec.service.name}` : "Local")),
    column("Available", availabilityOf),
    ageColumn,
  ),
};

const LOCAL = "Local";

/** An API that this server itself serves is always available. */
function prepare(service: ApiObject, context: WriteContext): void {
  const isLocal = !service.spec?.service;
  // The status may be from a time when the object had a Service, or had none yet.
  if (isLocal === (service.status?.conditions?.[0]?.reason === LOCAL)) return;
  service.status = isLocal ? statusWith("Available", LOCAL, "Local APIServices are always available", context) : {};
}

function validate({ metadata, spec = {} }: ApiObject): FieldError[] {
  const { group = "", version = "", groupPriorityMinimum = 0, versionPriority = 0 } = spec;
  const wanted = `${version}.${group}`;
  const mustMatch = `must be \`spec.version+"."+spec.group\`: ${JSON.stringify(wanted)}`;
  return [
    ...(metadata?.name === wanted ? [] : [invalid("metadata.name", metadata?.name, mustMatch)]),
    ...(group === "" && version !== "v1"
      ? [required("spec.group", "only v1 may have an empty group and it better be legacy kube")]
      : []),
    ...(group === "" ? [] : subdomainProblems(group).map((problem) => invalid("spec.group", group, problem))),
    ...within("spec.groupPriorityMinimum", groupPriorityMinimum, 20000),
    ...within("spec.versionPriority", versionPriority, 1000),
    ...(spec.service ? validateRemote(spec) : validateLocal(spec)),
  ];
}

const within = (field: string, value: number, max: number): FieldError[] =>
  value > 0 && value <= max ? [] : [invalid(field, value, `must be positive and less than ${max}`)];

const validateRemote = ({ service, caBundle, insecureSkipTLSVerify }: ApiObject): FieldError[] => [
  ...present("spec.service.namespace", service.namespace),
  ...present("spec.service.name", service.name),
  ...portNumber("spec.service.port", service.port),
  ...(insecureSkipTLSVerify && caBundle
    ? [invalid("spec.insecureSkipTLSVerify", true, "may not be true if caBundle is present")]
    : []),
];

const validateLocal = ({ caBundle, insecureSkipTLSVerify }: ApiObject): FieldError[] => [
  ...(caBundle ? [invalid("spec.caBundle", "...", "local APIServices may not have a caBundle")] : []),
  ...(insecureSkipTLSVerify
    ? [invalid("spec.insecureSkipTLSVerify", true, "local APIServices may not have insecureSkipTLSVerify")]
    : []),
];

/** `True`, or the reason why it is not available. */
function availabilityOf({ status }: ApiObject): string {
  const condition = (status?.conditions ?? []).find(({ type }: { type: string }) => type === "Available");
  if (condition === undefined) return "Unknown";
  return condition.status === "True" ? "True" : `${condition.status} (${condition.reason})`;
}
