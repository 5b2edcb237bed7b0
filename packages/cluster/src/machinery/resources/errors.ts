/** The errors that all kinds share, in Kubernetes' words. */

import type { ResourceDescriptor } from "../descriptor.ts";
import { type StatusDetails, StatusError } from "../errors.ts";
import { keyOfResource } from "./resource-info.ts";

type GroupResource = Pick<ResourceDescriptor, "group" | "plural">;

/** In errors about a named object, Kubernetes gives the resource's plural as the `kind` of the details. */
const detailsOf = ({ group, plural }: GroupResource, name: string): StatusDetails => ({
  name,
  ...(group && { group }),
  kind: plural,
});

const quoted = (resource: GroupResource, name: string) => `${keyOfResource(resource)} ${JSON.stringify(name)}`;

export const notFound = (resource: GroupResource, name: string) =>
  new StatusError("NotFound", `${quoted(resource, name)} not found`, detailsOf(resource, name));

export const alreadyExists = (resource: GroupResource, name: string) =>
  new StatusError("AlreadyExists", `${quoted(resource, name)} already exists`, detailsOf(resource, name));

export const conflict = (resource: GroupResource, name: string, why = MODIFIED) =>
  new StatusError(
    "Conflict",
    `Operation cannot be fulfilled on ${quoted(resource, name)}: ${why}`,
    detailsOf(resource, name),
  );

const MODIFIED = "the object has been modified; please apply your changes to the latest version and try again";

export const forbiddenObject = (resource: GroupResource, name: string, why: string, details: StatusDetails = {}) =>
  new StatusError("Forbidden", `${quoted(resource, name)} is forbidden: ${why}`, {
    ...detailsOf(resource, name),
    ...details,
  });

export const namespaceTerminating = (resource: GroupResource, name: string, namespace: string) =>
  forbiddenObject(
    resource,
    name,
    `unable to create new content in namespace ${namespace} because it is being terminated`,
    {
      causes: [
        {
          reason: "NamespaceTerminating",
          message: `namespace ${namespace} is being terminated`,
          field: "metadata.namespace",
        },
      ],
    },
  );

export const badRequest = (message: string) => new StatusError("BadRequest", message);
