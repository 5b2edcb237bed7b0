/** The API server's 404 and 405 errors for unknown paths and methods, with the messages of Kubernetes. */
import { StatusError } from "../../machinery/errors.ts";
import { isKubernetesGroup } from "../groups.ts";

/** Nothing is served at this path of a group. */
export const noSuchRoute = () => new StatusError("NotFound", "the server could not find the requested resource", {});

/**
 * Nothing is served at this path, not even a group. Kubernetes answers with plain text, to which clients add the
 * resource that they asked for.
 */
export class PathNotFoundError extends StatusError {
  constructor() {
    super("NotFound", "404 page not found\n");
  }
}

/** Nothing is served at a path of this group, which may not exist. */
export const notServed = (group: string): StatusError =>
  isKubernetesGroup(group) ? noSuchRoute() : new PathNotFoundError();

export const methodNotAllowed = () =>
  new StatusError("MethodNotAllowed", "the server does not allow this method on the requested resource", {});
