/** The Kubernetes kind ServiceCIDR: its validation and columns in `kubectl get`. */
import { canonicalRange } from "../cel/addresses.ts";
import { ageColumn, column, nameColumn, printer } from "../print/columns.ts";
import type { Kind, WriteContext } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { validateCidr } from "../validation/cidr.ts";
import { type FieldError, invalid, required } from "../validation/field-error.ts";
import { immutable } from "../validation/rules.ts";
import { serviceRange } from "./service/ranges.ts";
import { statusWith } from "./status.ts";

export const serviceCidr: Kind = {
  apiVersion: "networking.k8s.io/v1",
  kind: "ServiceCIDR",
  plural: "servicecidrs",
  scope: "Cluster",
  subresources: ["status"],
  hasGeneration: true,
  prepare,
  validate,
  validateUpdate,
  printer: printer<ApiObject>(
    nameColumn,
    column("CIDRs", ({ spec }) => spec.cidrs.join(",")),
    ageColumn,
  ),
};

/** Converts to text, since the hooks read `spec.cidrs` before it is validated. */
const cidrsOf = ({ spec }: ApiObject): readonly string[] =>
  ((spec?.cidrs ?? []) as readonly unknown[]).map((cidr) => String(cidr ?? ""));

/** The range that the server itself creates. */
const DEFAULT_RANGE_NAME = "kubernetes";

/** Sets the Ready condition on creation: whether Services can use the ranges. */
function prepare(object: ApiObject, context: WriteContext, old?: ApiObject): void {
  if (old) return;
  const { plan } = context;
  const isDefaultRange = object.metadata?.name === DEFAULT_RANGE_NAME;
  const unusable = isDefaultRange ? [] : cidrsOf(object).filter((cidr) => !serviceRange(plan, cidr));
  if (unusable.length === 0) object.status = statusWith("Ready", "", "Kubernetes Service CIDR is ready", context);
  else {
    const { at, size } = plan.moreServices;
    const why = `Services get no address of ${unusable.join(", ")}: this cluster can only use ${at(0)}-${at(size - 1)}`;
    object.status = statusWith("Ready", "OutsideNetwork", why, context, "False");
    context.warn(`spec.cidrs: ${why}`);
  }
}

/** At most one range for each family. */
function validate(object: ApiObject): FieldError[] {
  const cidrs = cidrsOf(object);
  if (cidrs.length === 0) return [required("spec.cidrs", "at least one CIDR required")];
  if (cidrs.length > 2) return [invalid("spec.cidrs", { CIDRs: cidrs }, "may only hold up to 2 values")];
  const problems = cidrs.flatMap((cidr, index) => validateNetwork(`spec.cidrs[${index}]`, cidr));
  const families = new Set(cidrs.map((cidr) => cidr.includes(":")));
  const repeatsFamily = problems.length === 0 && families.size < cidrs.length;
  return repeatsFamily ? [...problems, invalid("spec.cidrs", cidrs, ONE_OF_EACH_FAMILY)] : problems;
}

function validateNetwork(field: string, text: string): FieldError[] {
  const { range, network } = canonicalRange(text) ?? {};
  if (network === undefined || network === text) return validateCidr(field, text);
  if (network !== range) return [invalid(field, text, "must not have bits set beyond the prefix length")];
  return [invalid(field, text, `must be in canonical form (${JSON.stringify(network)})`)];
}

const ONE_OF_EACH_FAMILY = "may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64";

/** A second family may be added later. */
function validateUpdate(object: ApiObject, old: ApiObject): FieldError[] {
  const [before, after] = [cidrsOf(old), cidrsOf(object)];
  const addsSecondFamily = before.length === 1 && after.length === 2 && before[0] === after[0];
  return addsSecondFamily ? [] : immutable("spec.cidrs", after, before);
}
