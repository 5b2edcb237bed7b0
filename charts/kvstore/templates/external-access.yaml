{{- /* Members watch these Services, and announce their addresses to the clients that come through them. */}}
{{- include "common.init" . }}
{{- $access := .Values.externalAccess }}
{{- if $access.enabled }}
{{- if not (or (include "common.authSecret" .) .Values.tls.requireClientCertificate) }}
  {{- fail "externalAccess needs auth.password, auth.existingSecret or tls.requireClientCertificate." }}
{{- end }}
{{- if and (eq $access.type "NodePort") (not $access.host) }}
  {{- fail "With NodePort, set externalAccess.host to a name or address at which clients reach the nodes." }}
{{- end }}
{{- $metadata := include "common.metadata" (dict "root" . "name" "kvstore-external" "app" "kvstore") }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $metadata | nindent 2 }}
rules:
  - { apiGroups: [""], resources: [services], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Installation }}-external }
subjects:
  - { kind: ServiceAccount, name: {{ include "common.serviceAccountName" . }}, namespace: {{ quote .Release.Namespace }} }
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- $metadata | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app: {{ .Installation }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: 5558, protocol: TCP }
        - { port: 26380, protocol: TCP }
{{- end }}
{{- range $pod := (include "kvstore.plan" . | fromJson).pods }}
{{- $annotations := merge dict ($access.annotations | default dict) }}
{{- with $access.host }}{{ $_ := set $annotations "coracle.dev/announce-host" . }}{{ end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "app" "kvstore"
    "name" (printf "kvstore%s-external" (trimPrefix $.Installation $pod))
    "labels" (dict "coracle.dev/external-access" $.Installation)
    "annotations" (toJson $annotations | replace "{pod}" $pod | fromJson)) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" $access | nindent 2 }}
  # Clients are sent to a new primary before Kubernetes counts it as ready.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - { name: client, port: 5555, targetPort: 5558 }
    - { name: sentinel, port: 26379, targetPort: 26380 }
{{- end }}
{{- end }}
