# Optional, for Kubernetes 1.30 and later: refuses manifests with fewer replicas than the shards of a kvstore need. It
# allows 0, which stops all shards, and does not look at `kubectl scale`. These objects belong to no namespace, so it
# takes an administrator of the cluster:
#   kubectl apply -f systems/kvstore/scale-guard.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kvstore-scale-guard
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: coordination.k8s.io/v1
    kind: Lease
  matchConstraints:
    resourceRules:
      - apiGroups: ["apps"]
        apiVersions: ["v1"]
        operations: ["UPDATE"]
        resources: ["statefulsets"]
  matchConditions:
    - name: is-kvstore
      expression: >-
        object.metadata.name.matches('^kvstore(-shard-[0-9]+)?$') || (has(object.metadata.labels)
        && 'coracle.dev/system' in object.metadata.labels && object.metadata.labels['coracle.dev/system'] == 'kvstore')
  variables:
    - name: store
      expression: >-
        has(object.spec.selector.matchLabels) && 'app' in object.spec.selector.matchLabels
        ? object.spec.selector.matchLabels['app'] : ''
    - name: pods
      expression: >-
        params != null && params.metadata.name == variables.store + '-leader'
        && has(params.metadata.annotations) && 'coracle.dev/min-replicas' in params.metadata.annotations
        ? int(params.metadata.annotations['coracle.dev/min-replicas']) : 0
    # The replicas of each StatefulSet that is in use.
    - name: each
      expression: >-
        variables.pods > 0 && 'coracle.dev/statefulset-per-shard' in params.metadata.annotations
        ? int(params.metadata.annotations['coracle.dev/members-per-shard']) : variables.pods
    - name: shard
      expression: >-
        object.metadata.name.startsWith(variables.store + '-shard-')
        ? int(object.metadata.name.substring(size(variables.store + '-shard-'))) : 0
    - name: needed
      expression: "variables.shard * variables.each < variables.pods ? variables.each : 0"
    - name: replicas
      expression: "has(object.spec.replicas) ? object.spec.replicas : 0"
    - name: before
      expression: "has(oldObject.spec.replicas) ? oldObject.spec.replicas : 0"
  validations:
    - expression: variables.replicas == 0 || variables.replicas >= variables.needed || variables.replicas >= variables.before
      messageExpression: >-
        'the shards of ' + variables.store + ' need ' + string(variables.needed)
        + ' replicas here. To shrink: coracle scale kvstore --shards N'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kvstore-scale-guard
spec:
  policyName: kvstore-scale-guard
  validationActions: ["Deny"]
  # Each Lease in the StatefulSet's own namespace. The policy picks that of the store.
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
