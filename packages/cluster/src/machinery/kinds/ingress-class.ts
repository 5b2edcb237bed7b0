/** The Kubernetes kind IngressClass: its defaults, validation and columns in `kubectl get`. */
import type { IngressClass } from "kubernetes-types/networking/v1.js";
import { setDefaults } from "../defaulting.ts";
import { subdomainProblems } from "../name-formats.ts";
import { ageColumn, column, NONE, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid, required, tooLong } from "../validation/field-error.ts";
import { isSet, oneOf, present } from "../validation/rules.ts";

export const ingressClass: Kind = {
  apiVersion: "networking.k8s.io/v1",
  kind: "IngressClass",
  plural: "ingressclasses",
  scope: "Cluster",
  hasGeneration: true,
  defaults: ({ spec }) => void (spec?.parameters && setDefaults(spec.parameters, { scope: "Cluster" })),
  validate,
  printer: printer<IngressClass>(
    nameColumn,
    column("Controller", ({ spec }) => spec?.controller ?? ""),
    column("Parameters", formatParameters),
    ageColumn,
  ),
};

const MAX_CONTROLLER_LENGTH = 250;
const DOMAIN_PATH = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\/.+$/;

function validate({ spec = {} }: ApiObject): FieldError[] {
  const { controller, parameters } = spec;
  if (!isSet(controller)) return [required("spec.controller")];
  const problem = 'must be a domain-prefixed path (such as "acme.io/foo")';
  return [
    ...(String(controller).length > MAX_CONTROLLER_LENGTH ? [tooLong("spec.controller", MAX_CONTROLLER_LENGTH)] : []),
    ...(DOMAIN_PATH.test(controller) ? [] : [invalid("spec.controller", controller, problem)]),
    ...(parameters ? validateParameters("spec.parameters", parameters) : []),
  ];
}

const validateParameters = (path: string, { apiGroup, kind, name, scope }: ApiObject): FieldError[] => [
  ...(apiGroup === undefined ? [] : subdomainProblems(String(apiGroup))).map((problem) =>
    invalid(`${path}.apiGroup`, apiGroup, problem),
  ),
  ...present(`${path}.kind`, kind),
  ...present(`${path}.name`, name),
  ...oneOf(`${path}.scope`, scope, ["Cluster", "Namespace"]),
];

function formatParameters({ spec }: IngressClass): string {
  const parameters = spec?.parameters;
  if (parameters === undefined) return NONE;
  const group = parameters.apiGroup ? `.${parameters.apiGroup}` : "";
  return `${parameters.kind}${group}/${parameters.name}`;
}
