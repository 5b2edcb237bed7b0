# Optional, for Kubernetes 1.30 and later: refuses manifests with fewer replicas than the shards of kvstore need. It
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
        resourceNames: ["kvstore"]
  variables:
    - name: needed
      expression: >-
        has(params.metadata.annotations) && 'coracle.dev/min-replicas' in params.metadata.annotations
        ? int(params.metadata.annotations['coracle.dev/min-replicas']) : 0
    - name: replicas
      expression: "has(object.spec.replicas) ? object.spec.replicas : 0"
    - name: before
      expression: "has(oldObject.spec.replicas) ? oldObject.spec.replicas : 0"
  validations:
    - expression: variables.replicas == 0 || variables.replicas >= variables.needed || variables.replicas >= variables.before
      messageExpression: >-
        'the shards of kvstore need ' + string(variables.needed) + ' replicas. To shrink: coracle scale kvstore --shards N'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kvstore-scale-guard
spec:
  policyName: kvstore-scale-guard
  validationActions: ["Deny"]
  # The Lease in the StatefulSet's own namespace.
  paramRef:
    name: kvstore-leader
    parameterNotFoundAction: Allow
