/** Commands that once differed from kube-apiserver 1.34, with what that one prints. They need no running pods. */
import { kubectlRows } from "./support.ts";

const files = {
  "claims.yaml": `apiVersion: v1
kind: PersistentVolume
metadata: {name: pv1}
spec: {capacity: {storage: 5Gi}, accessModes: [ReadWriteOnce], storageClassName: manual, hostPath: {path: /mnt/data}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: claim1}
spec: {accessModes: [ReadWriteOnce], storageClassName: manual, resources: {requests: {storage: 3Gi}}}
`,
  "tolerant.yaml": `apiVersion: v1
kind: Pod
metadata: {name: tolerant}
spec: {tolerations: [], nodeSelector: {no: where}, containers: [{name: c, image: busybox}]}
`,
  "empty-set.yaml": `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 0
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: busybox}]}}
`,
  "typo.yaml": `apiVersion: v1
kind: Pod
metadata: {name: bad}
spec: {containers: [{name: c, image: busybox, imagePullPolice: Always}], restartpolicy: Never}
`,
  "crd.yaml": `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: tabs.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: tabs, singular: tab, kind: Tab}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`,
};

kubectlRows("kubectl and a cluster without running pods", files, [
  ["api-resources --api-group='' -o name --verbs=create --sort-by=name", "bindings\nconfigmaps{lines}"],
  [
    "get flowschema catch-all",
    "NAME PRIORITYLEVEL MATCHINGPRECEDENCE DISTINGUISHERMETHOD AGE MISSINGPL\ncatch-all catch-all 10000 ByUser {age} False".replaceAll(
      " ",
      "   ",
    ),
  ],
  [
    "get prioritylevelconfiguration system",
    "NAME TYPE NOMINALCONCURRENCYSHARES QUEUES HANDSIZE QUEUELENGTHLIMIT AGE\nsystem Limited 30 64 6 50 {age}".replaceAll(
      " ",
      "   ",
    ),
  ],
  [
    "get apiservice v1.apps -o jsonpath='{.spec}'",
    '{"group":"apps","groupPriorityMinimum":17800,"version":"v1","versionPriority":15}',
  ],
  [
    "get apiservice v1.apiregistration.k8s.io",
    'Error from server (NotFound): apiservices.apiregistration.k8s.io "v1.apiregistration.k8s.io" not found',
    1,
  ],
  ["create clusterrole agg --aggregation-rule=example.com/x=true", "clusterrole.rbac.authorization.k8s.io/agg created"],
  ["get clusterrole agg -o yaml", "{lines}\nrules: null"],
  ["create rolebinding reads --clusterrole=view --user=jane", "rolebinding.rbac.authorization.k8s.io/reads created"],
  [
    `patch rolebinding reads -p '{"roleRef":{"name":"other"}}'`,
    'The RoleBinding "reads" is invalid: roleRef: Invalid value: {"APIGroup":"rbac.authorization.k8s.io","Kind":"ClusterRole","Name":"other"}: cannot change roleRef',
    1,
  ],
  ["apply -f claims.yaml", "persistentvolume/pv1 created\npersistentvolumeclaim/claim1 created"],
  [
    "wait --for=jsonpath='{.status.phase}'=Bound pvc/claim1 --timeout=20s",
    "persistentvolumeclaim/claim1 condition met",
  ],
  [
    `patch pvc claim1 -p '{"spec":{"resources":{"requests":{"storage":"9Gi"}}}}'`,
    'Error from server (Forbidden): persistentvolumeclaims "claim1" is forbidden: only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize',
    1,
  ],
  ["apply -f tolerant.yaml", "pod/tolerant created"],
  ["apply -f tolerant.yaml", "pod/tolerant configured"],
  ["apply -f empty-set.yaml", "statefulset.apps/db created"],
  ["wait --for=jsonpath='{.status.observedGeneration}'=1 sts/db --timeout=20s", "statefulset.apps/db condition met"],
  [
    "get sts db -o jsonpath='{.status}'",
    '{"availableReplicas":0,"collisionCount":0,"currentRevision":"db-{hash}","observedGeneration":1,"replicas":0,"updateRevision":"db-{hash}"}',
  ],
  ["create deployment web --image=busybox --replicas=0", "deployment.apps/web created"],
  ["rollout status deployment/web --timeout=20s", undefined],
  [
    `get deployment web --show-managed-fields -o jsonpath='{range .metadata.managedFields[*]}{.manager} {.operation} {.subresource};{end}'`,
    "{lines}kube-controller-manager Update status;{lines}",
  ],
  [
    "apply --server-side -f typo.yaml",
    `Error from server: failed to create typed patch object (default/bad; /v1, Kind=Pod): errors:
  .spec.containers[name="c"].imagePullPolice: field not declared in schema
  .spec.restartpolicy: field not declared in schema`,
    1,
  ],
  ["apply -f crd.yaml", "customresourcedefinition.apiextensions.k8s.io/tabs.example.com created"],
  ["wait --for=condition=established crd/tabs.example.com --timeout=20s", undefined],
  ["get tabs", "No resources found in default namespace."],
  ["delete crd tabs.example.com", 'customresourcedefinition.apiextensions.k8s.io "tabs.example.com" deleted'],
  [
    "get tabs",
    'Error from server (NotFound): Unable to list "example.com/v1, Resource=tabs": the server could not find the requested resource (get tabs.example.com)',
    1,
  ],
]);
