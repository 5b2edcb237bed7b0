/**
 * Checks the expressions of ValidatingAdmissionPolicies against the kinds that they match. The warnings are in the
 * policy's status; the policy works all the same
 * (https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/#type-checking).
 */

import type { ApiRegistry } from "../../machinery/api-registry.ts";
import { loadCel } from "../../machinery/cel/load.ts";
import { items } from "../../machinery/defaulting.ts";
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import type { ApiObject } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { watchSelf } from "../harness/watch.ts";
import { patchStatus } from "../harness/writes.ts";

const RESOURCE = "validatingadmissionpolicies.admissionregistration.k8s.io";
/** As in Kubernetes: an expression is checked against no more kinds than this. */
const MAX_KINDS = 10;

export const typeCheckController = ({ registry }: ControllerContext): Controller => ({
  name: "validatingadmissionpolicy-status-controller",
  watches: [watchSelf(RESOURCE)],
  async reconcile({ name }) {
    const policy = registry.get(RESOURCE, "", name);
    const { generation } = policy?.metadata ?? {};
    if (!policy || policy.status?.observedGeneration === generation) return undefined;
    const warnings = await warningsOf(registry, policy);
    const typeChecking = warnings.length > 0 ? { expressionWarnings: warnings } : {};
    await patchStatus(registry, RESOURCE, policy, { observedGeneration: generation, typeChecking });
    return undefined;
  },
});

async function warningsOf(registry: ApiRegistry, { spec }: ApiObject) {
  const { undefinedFields } = await loadCel().then(() => import("../../machinery/cel/undefined-fields.ts"));
  const kinds = matchedKinds(registry, items(spec.matchConstraints?.resourceRules));
  const check = (expression: string): string =>
    kinds
      .map(([kind, schema]) => [kind, undefinedFields(expression, { object: schema, oldObject: schema })] as const)
      .filter(([, problems]) => problems.length > 0)
      .map(([{ group, version, kind }, problems]) => `${group}/${version}, Kind=${kind}: ${problems.join("\n")}\n`)
      .join("\n");
  return items(spec.validations).flatMap((validation, index) =>
    ["expression", "messageExpression"].flatMap((field) => {
      const warning = validation[field] ? check(validation[field]) : "";
      return warning === "" ? [] : [{ fieldRef: `spec.validations[${index}].${field}`, warning }];
    }),
  );
}

/** The kinds that the rules name one by one, without wildcards. */
function matchedKinds(registry: ApiRegistry, rules: readonly ApiObject[]) {
  const isNamed = ({ group, version, plural }: ResourceDescriptor) =>
    rules.some(
      ({ apiGroups, apiVersions, resources }) =>
        apiGroups?.includes(group) && apiVersions?.includes(version) && resources?.includes(plural),
    );
  return registry
    .descriptors()
    .filter(isNamed)
    .slice(0, MAX_KINDS)
    .flatMap((kind) => {
      const schema = registry.fieldsOf(kind);
      return schema === undefined ? [] : [[kind, schema] as const];
    });
}
