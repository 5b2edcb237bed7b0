/**
 * The health check port of load balancers with `externalTrafficPolicy: Local`. A load balancer asks each node at this
 * port whether the Service has endpoints there.
 */
import { StatusError } from "../../errors.ts";
import type { Allocations } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, forbidden, invalid } from "../../validation/field-error.ts";
import { nodePortProblem } from "./node-ports.ts";

const FIELD = "spec.healthCheckNodePort";

const isNeeded = ({ type, externalTrafficPolicy }: ApiObject): boolean =>
  type === "LoadBalancer" && externalTrafficPolicy === "Local";

/** Keeps the port that the server allocated, and drops it once the Service no longer needs one. */
export function preserveHealthPort(spec: ApiObject, old: ApiObject): void {
  if (isNeeded(spec)) spec.healthCheckNodePort ||= old.healthCheckNodePort;
  else if (spec.healthCheckNodePort === old.healthCheckNodePort) delete spec.healthCheckNodePort;
}

export const validateHealthPort = (spec: ApiObject): FieldError[] =>
  !spec.healthCheckNodePort || isNeeded(spec)
    ? []
    : [
        invalid(
          FIELD,
          spec.healthCheckNodePort,
          "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'",
        ),
      ];

/** A Service that an earlier version stored without a port may still get one. */
export const validateHealthPortUpdate = (spec: ApiObject, old: ApiObject): FieldError[] =>
  isNeeded(spec) && old.healthCheckNodePort && spec.healthCheckNodePort !== old.healthCheckNodePort
    ? [forbidden(FIELD, "field is immutable")]
    : [];

/** Kubernetes reports these refusals as internal errors. */
export function allocateHealthPort(owner: string, spec: ApiObject, allocations: Allocations): void {
  if (!isNeeded(spec)) return;
  const wanted: number | undefined = spec.healthCheckNodePort || undefined;
  const refuse = (why: string) => {
    const portDescription = wanted ? `requested HealthCheck NodePort ${wanted}` : "a HealthCheck NodePort";
    return new StatusError("InternalError", `Internal error occurred: failed to allocate ${portDescription}: ${why}`);
  };
  const problem = wanted && nodePortProblem(wanted);
  if (problem) throw refuse(problem);
  const taken = allocations.takeNodePort(owner, "TCP", wanted);
  if (taken === undefined) throw refuse(wanted ? "provided port is already allocated" : "range is full");
  spec.healthCheckNodePort = taken;
}
