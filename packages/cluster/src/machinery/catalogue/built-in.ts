/** Every kind that the cluster serves. To add one, describe it in a file under `kinds/`, and list it here. */
import { apiService } from "../kinds/api-service.ts";
import { certificateSigningRequest } from "../kinds/certificate-signing-request/certificate-signing-request.ts";
import { configMap } from "../kinds/config-map.ts";
import { controllerRevision } from "../kinds/controller-revision.ts";
import { cronJob } from "../kinds/cron-job/cron-job.ts";
import { csiDriver, csiNode, csiStorageCapacity, volumeAttachment, volumeAttributesClass } from "../kinds/csi.ts";
import { customResourceDefinition } from "../kinds/custom-resource-definition/custom-resource-definition.ts";
import { daemonSet } from "../kinds/daemon-set.ts";
import { deployment } from "../kinds/deployment.ts";
import { deviceClass, resourceClaim, resourceClaimTemplate, resourceSlice } from "../kinds/devices.ts";
import { endpointSlice } from "../kinds/endpoint-slice.ts";
import { endpoints } from "../kinds/endpoints.ts";
import { event } from "../kinds/event.ts";
import { fault } from "../kinds/fault/fault.ts";
import { flowSchema, priorityLevelConfiguration } from "../kinds/flow-control.ts";
import { horizontalPodAutoscaler } from "../kinds/horizontal-pod-autoscaler/horizontal-pod-autoscaler.ts";
import { ingress } from "../kinds/ingress/ingress.ts";
import { ingressClass } from "../kinds/ingress-class.ts";
import { ipAddress } from "../kinds/ip-address.ts";
import { job } from "../kinds/job/job.ts";
import { lease } from "../kinds/lease.ts";
import { limitRange } from "../kinds/limit-range/limit-range.ts";
import { mutatingAdmissionPolicy, mutatingAdmissionPolicyBinding } from "../kinds/mutating-admission-policy.ts";
import { namespace } from "../kinds/namespace.ts";
import { networkPolicy } from "../kinds/network-policy/network-policy.ts";
import { node } from "../kinds/node.ts";
import { persistentVolume } from "../kinds/persistent-volume.ts";
import { persistentVolumeClaim } from "../kinds/persistent-volume-claim.ts";
import { pod } from "../kinds/pod/pod.ts";
import { podDisruptionBudget } from "../kinds/pod-disruption-budget.ts";
import { podTemplate } from "../kinds/pod-template.ts";
import { priorityClass } from "../kinds/priority-class.ts";
import { replicaSet } from "../kinds/replica-set.ts";
import { replicationController } from "../kinds/replication-controller.ts";
import { resourceQuota } from "../kinds/resource-quota/resource-quota.ts";
import { clusterRole, role } from "../kinds/role.ts";
import { clusterRoleBinding, roleBinding } from "../kinds/role-binding.ts";
import { runtimeClass } from "../kinds/runtime-class.ts";
import { secret } from "../kinds/secret.ts";
import { service } from "../kinds/service/service.ts";
import { serviceAccount } from "../kinds/service-account.ts";
import { serviceCidr } from "../kinds/service-cidr.ts";
import { statefulSet } from "../kinds/stateful-set.ts";
import { storageClass } from "../kinds/storage-class.ts";
import { validatingAdmissionPolicy, validatingAdmissionPolicyBinding } from "../kinds/validating-admission-policy.ts";
import { mutatingWebhookConfiguration, validatingWebhookConfiguration } from "../kinds/webhook-configuration.ts";
import { metadata } from "../merge-schema/merge-schema.ts";
import type { Kind } from "../resources/kind.ts";
import { keyOfResource, type ResourceInfo } from "../resources/resource-info.ts";

export const allVerbs = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"] as const;

/** In the order of discovery: if two groups have a resource of the same name, kubectl means the first. */
const kinds: readonly Kind[] = [
  namespace,
  node,
  pod,
  service,
  endpoints,
  configMap,
  secret,
  serviceAccount,
  persistentVolume,
  persistentVolumeClaim,
  event,
  replicationController,
  limitRange,
  resourceQuota,
  podTemplate,
  statefulSet,
  deployment,
  replicaSet,
  daemonSet,
  controllerRevision,
  job,
  cronJob,
  horizontalPodAutoscaler,
  podDisruptionBudget,
  certificateSigningRequest,
  lease,
  role,
  roleBinding,
  clusterRole,
  clusterRoleBinding,
  ingress,
  ingressClass,
  networkPolicy,
  ipAddress,
  serviceCidr,
  endpointSlice,
  runtimeClass,
  priorityClass,
  storageClass,
  csiDriver,
  csiNode,
  csiStorageCapacity,
  volumeAttachment,
  volumeAttributesClass,
  deviceClass,
  resourceClaim,
  resourceClaimTemplate,
  resourceSlice,
  mutatingWebhookConfiguration,
  validatingWebhookConfiguration,
  validatingAdmissionPolicy,
  validatingAdmissionPolicyBinding,
  mutatingAdmissionPolicy,
  mutatingAdmissionPolicyBinding,
  flowSchema,
  priorityLevelConfiguration,
  customResourceDefinition,
  apiService,
  fault,
];

function infoOf(kind: Kind): ResourceInfo {
  const [version = "", group = ""] = kind.apiVersion.split("/").toReversed();
  return {
    key: keyOfResource({ group, plural: kind.plural }),
    group,
    version,
    kind: kind.kind,
    plural: kind.plural,
    singular: kind.kind.toLowerCase(),
    namespaced: kind.scope === "Namespaced",
    shortNames: kind.shortNames ?? [],
    categories: kind.categories ?? [],
    verbs: kind.verbs ?? allVerbs,
    subresources: kind.subresources ?? [],
    hasExpressions: kind.hasExpressions ?? false,
    strategy: kind,
    mergeSchema: { fields: { metadata, ...kind.mergeSchema } },
    ...(kind.printer && { printer: kind.printer }),
  };
}

export const builtInResources: readonly ResourceInfo[] = kinds.map(infoOf);
