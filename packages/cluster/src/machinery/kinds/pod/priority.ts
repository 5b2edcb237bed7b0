/** The Priority admission plug-in: a new pod gets the priority of its class, and keeps it. */

import { setDefaults } from "../../defaulting.ts";
import { pick } from "../../resource-list.ts";
import { forbiddenObject } from "../../resources/errors.ts";
import type { WriteContext } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { systemPriorityClasses } from "../priority-class.ts";

const CLASSES = "priorityclasses.scheduling.k8s.io";
const pods = { group: "", plural: "pods" };

/** Pods without a class have this one's values. */
const defaultPriority = { value: 0, preemptionPolicy: "PreemptLowerPriority" };

export const preservePriority = ({ spec }: ApiObject, old: ApiObject): void =>
  void setDefaults(spec, pick(old.spec, ["priority", "preemptionPolicy"]));

export function resolvePriority(pod: ApiObject, context: WriteContext): void {
  const { spec } = pod;
  const found = spec.priorityClassName ? classNamed(pod, context) : defaultClass(context);
  if (found) spec.priorityClassName ??= found.metadata?.name;
  const { value, preemptionPolicy = defaultPriority.preemptionPolicy } = found ?? defaultPriority;
  Object.assign(spec, { priority: value, preemptionPolicy });
}

function classNamed({ metadata, spec }: ApiObject, context: WriteContext): ApiObject {
  const name: string = spec.priorityClassName;
  const known = context.latest(CLASSES, "", name) ?? systemPriorityClasses.find((each) => each.metadata?.name === name);
  if (!known) throw forbiddenObject(pods, metadata?.name ?? "", `no PriorityClass with name ${name} was found`);
  return known;
}

/** If several classes are the default, the one with the lowest priority counts. */
function defaultClass(context: WriteContext): ApiObject | undefined {
  const defaults = context.list(CLASSES).filter(({ globalDefault }) => globalDefault === true);
  return defaults.toSorted((a, b) => a.value - b.value)[0];
}
