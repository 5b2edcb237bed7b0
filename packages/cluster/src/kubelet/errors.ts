/** The kubelet's errors about containers and volumes. */
import { StatusError } from "../machinery/errors.ts";

/** Why a container can't be started, as Kubernetes words it in `state.waiting.reason` and in events. */
export type ContainerErrorReason =
  | "CreateContainerConfigError"
  | "CreateContainerError"
  | "ErrImagePull"
  | "ErrImageNeverPull"
  | "InvalidImageName"
  | "PostStartHookError"
  | "RunContainerError"
  | "FailedMount";

/**
 * An error of one container or volume that can occur in normal operation. The pod worker shows it in the pod's status,
 * records an event, and tries again later.
 */
export class ContainerError extends Error {
  override readonly name = "ContainerError";
  readonly reason: ContainerErrorReason;

  constructor(reason: ContainerErrorReason, message: string, options?: ErrorOptions) {
    super(message, options);
    this.reason = reason;
  }
}

/**
 * A client requested a stream into a container that is not running. Like the kubelet, responds with plain text instead
 * of a Status.
 */
export class ContainerNotRunningError extends Error {
  override readonly name = "ContainerNotRunningError";

  constructor(container: string) {
    super(`container not found (${JSON.stringify(container)})`);
  }
}

export const podNotFound = (name: string): StatusError => new StatusError("NotFound", `pods "${name}" not found`);
