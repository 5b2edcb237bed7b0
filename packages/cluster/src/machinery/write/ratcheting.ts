import { lookup } from "@coracle/base";
import type { WriteContext } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import type { FieldError } from "../validation/field-error.ts";

/**
 * Validation ratcheting: returns an object's errors, minus those that the old object has too. An earlier release may
 * have accepted an object that is now invalid. Such an object can still be changed, as long as it breaks no other rule.
 */
export function ratchetedErrors(
  validate: (object: ApiObject) => readonly FieldError[],
  object: ApiObject,
  findOld: () => ApiObject | undefined,
): readonly FieldError[] {
  const errors = validate(object);
  const old = errors.length === 0 ? undefined : findOld();
  if (!old) return errors;
  const known = new Set(validate(old).map(textOf));
  return errors.filter((error) => !known.has(textOf(error)));
}

/** Without list indexes, since other items may have been added or removed. */
const textOf = ({ field, body }: FieldError): string => `${field.replace(/\[\d+\]/g, "[]")}: ${body}`;

const controllers: Readonly<Record<string, string>> = {
  CronJob: "cronjobs.batch",
  DaemonSet: "daemonsets.apps",
  Deployment: "deployments.apps",
  Job: "jobs.batch",
  ReplicaSet: "replicasets.apps",
  ReplicationController: "replicationcontrollers",
  StatefulSet: "statefulsets.apps",
};

/**
 * The template from which a controller made a new object. It takes the place of the old object in ratcheting, so that a
 * workload which an earlier release accepted still gets its pods.
 */
export function templateOf({ metadata }: ApiObject, { isInternal, latest }: WriteContext): ApiObject | undefined {
  const owner = metadata?.ownerReferences?.find(({ controller }) => controller);
  const resource = lookup(controllers, owner?.kind ?? "");
  if (!isInternal || !owner || !resource) return undefined;
  const found = latest(resource, metadata?.namespace ?? "", owner.name);
  return owner.kind === "Deployment" ? found : (found?.spec?.jobTemplate ?? found?.spec?.template);
}
