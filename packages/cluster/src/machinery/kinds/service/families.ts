/** The address families of Services. Their addresses are IPv4. */
import type { ApiObject } from "../../types.ts";
import { duplicate, type FieldError, invalid, notSupported } from "../../validation/field-error.ts";
import { repeatsIn } from "../../validation/rules.ts";

export const isHeadless = (spec: ApiObject): boolean => spec.clusterIP === "None" || spec.clusterIPs?.[0] === "None";

/** A headless service without a selector may use both address families, since its author writes the endpoints. */
const allowsDualStack = (spec: ApiObject): boolean => isHeadless(spec) && Object.keys(spec.selector ?? {}).length === 0;

export function setFamilies(spec: ApiObject): void {
  spec.ipFamilyPolicy ??= allowsDualStack(spec) ? "RequireDualStack" : "SingleStack";
  const isDual = allowsDualStack(spec) && spec.ipFamilyPolicy !== "SingleStack";
  const [first = "IPv4"] = spec.ipFamilies ?? [];
  if (isDual && (spec.ipFamilies ?? []).length < 2) spec.ipFamilies = [first, first === "IPv6" ? "IPv4" : "IPv6"];
  spec.ipFamilies ??= ["IPv4"];
}

export function validateFamilies(spec: ApiObject): FieldError[] {
  const families = (spec.ipFamilies ?? []) as readonly string[];
  if (spec.type === "ExternalName" || allowsDualStack(spec)) return [];
  const repeats = repeatsIn(families);
  const errors = families.flatMap((family, index) => {
    const field = `spec.ipFamilies[${index}]`;
    if (repeats.has(index)) return [duplicate(field, family)];
    if (family === "IPv4") return [];
    if (family !== "IPv6") return [notSupported(field, family, ["IPv4", "IPv6"])];
    return spec.ipFamilyPolicy === "SingleStack" && families.length > 1
      ? []
      : [invalid(field, family, "not configured on this cluster")];
  });
  if (errors.length > 0) return errors;
  return families.length > 1 || spec.ipFamilyPolicy === "RequireDualStack"
    ? [invalid("spec.ipFamilyPolicy", spec.ipFamilyPolicy, families.length > 1 ? NEEDS_DUAL : NOT_DUAL)]
    : [];
}

const NEEDS_DUAL = "must be 'RequireDualStack' or 'PreferDualStack' when multiple IP families are specified";
const NOT_DUAL = "this cluster is not configured for dual-stack services";
