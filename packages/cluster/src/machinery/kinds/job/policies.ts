/** Validates a Job's policies for failure and success, such as `podFailurePolicy` and `successPolicy`. */
import { items } from "../../defaulting.ts";
import type { ApiObject } from "../../types.ts";
import { duplicate, type FieldError, invalid, required, tooMany } from "../../validation/field-error.ts";
import { each, isSet, notNegative, oneOf, repeatsIn } from "../../validation/rules.ts";

const MAX_RULES = 20;
const MAX_CODES = 255;

export function validateJobPolicies(spec: ApiObject): FieldError[] {
  const { podFailurePolicy: failures, successPolicy: success } = spec;
  const rules = "spec.successPolicy.rules";
  return [
    ...validateIndexLimits(spec),
    ...eachUpTo("spec.podFailurePolicy.rules", items(failures?.rules), MAX_RULES, (path, rule) =>
      validateFailureRule(path, rule, spec),
    ),
    ...(success && !isSet(success.rules)
      ? [required(rules, "at least one rules must be specified when the successPolicy is specified")]
      : []),
    ...eachUpTo(rules, items(success?.rules), MAX_RULES, validateSuccessRule),
  ];
}

/** Checks the items only if there are not too many. */
const eachUpTo = (field: string, list: readonly ApiObject[], max: number, rules: Parameters<typeof each>[2]) =>
  list.length > max ? [tooMany(field, list.length, max)] : each(field, list, rules);

const ONLY_INDEXED = "requires indexed completion mode";

function validateIndexLimits(spec: ApiObject): FieldError[] {
  const { backoffLimitPerIndex, maxFailedIndexes, completions, completionMode, successPolicy } = spec;
  const field = "spec.maxFailedIndexes";
  const errors = [
    ...notNegative("spec.backoffLimitPerIndex", backoffLimitPerIndex),
    ...notNegative(field, maxFailedIndexes),
  ];
  if (maxFailedIndexes !== undefined && backoffLimitPerIndex === undefined)
    errors.push(required("spec.backoffLimitPerIndex", "when maxFailedIndexes is specified"));
  if (completions !== undefined && maxFailedIndexes > completions)
    errors.push(invalid(field, maxFailedIndexes, "must be less than or equal to completions"));
  if (completionMode === "Indexed") return errors;
  for (const [name, value] of Object.entries({ backoffLimitPerIndex, maxFailedIndexes, successPolicy }))
    if (value !== undefined) errors.push(invalid(`spec.${name}`, value, ONLY_INDEXED));
  return errors;
}

const actions = ["Count", "FailIndex", "FailJob", "Ignore"];
const valid = (values: readonly string[]) =>
  `valid values: [${values.map((value) => JSON.stringify(value)).join(" ")}]`;

function validateFailureRule(path: string, rule: ApiObject, spec: ApiObject): FieldError[] {
  const { action, onExitCodes, onPodConditions } = rule;
  const errors = isSet(action)
    ? oneOf(`${path}.action`, action, actions)
    : [required(`${path}.action`, valid(actions))];
  if (action === "FailIndex" && spec.backoffLimitPerIndex === undefined)
    errors.push(invalid(`${path}.action`, action, "requires the backoffLimitPerIndex to be set"));
  if (onExitCodes) errors.push(...validateExitCodes(`${path}.onExitCodes`, onExitCodes, spec.template?.spec ?? {}));
  if (onExitCodes && isSet(onPodConditions))
    errors.push(invalid(path, rule, "specifying both OnExitCodes and OnPodConditions is not supported"));
  if (!onExitCodes && !isSet(onPodConditions))
    errors.push(invalid(path, rule, "specifying one of OnExitCodes and OnPodConditions is required"));
  return errors;
}

function validateExitCodes(path: string, { operator, values = [], containerName }: ApiObject, pod: ApiObject) {
  const codes = values as readonly number[];
  if (codes.length > MAX_CODES) return [tooMany(`${path}.values`, codes.length, MAX_CODES)];
  const repeats = repeatsIn(codes);
  const names = [...items(pod.containers), ...items(pod.initContainers)].map(({ name }) => name);
  const unknown = "must be one of the container or initContainer names in the pod template";
  return [
    ...(isSet(operator)
      ? oneOf(`${path}.operator`, operator, ["In", "NotIn"])
      : [required(`${path}.operator`, valid(["In", "NotIn"]))]),
    ...(containerName === undefined || names.includes(containerName)
      ? []
      : [invalid(`${path}.containerName`, containerName, unknown)]),
    ...(codes.length === 0 ? [invalid(`${path}.values`, codes, "at least one value is required")] : []),
    ...codes.flatMap((code, index) => [
      ...(code === 0 && operator === "In"
        ? [invalid(`${path}.values[${index}]`, code, "must not be 0 for the In operator")]
        : []),
      ...(repeats.has(index) ? [duplicate(`${path}.values[${index}]`, code)] : []),
    ]),
    ...(codes.some((code, index) => code < (codes[index - 1] ?? code))
      ? [invalid(`${path}.values`, codes, "must be ordered")]
      : []),
  ];
}

const validateSuccessRule = (path: string, { succeededCount, succeededIndexes }: ApiObject): FieldError[] => [
  ...(succeededCount === undefined && succeededIndexes === undefined
    ? [required(path, "at least one of succeededCount or succeededIndexes must be specified")]
    : []),
  ...notNegative(`${path}.succeededCount`, succeededCount),
];
