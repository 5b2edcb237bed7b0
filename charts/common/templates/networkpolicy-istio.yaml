{{- /* Only the stores have this value. Their members prove who they are, so they can do without rules for single ports. */}}
{{- include "common.init" . }}
{{- if and (dig "networkPolicy" "enabled" false .Values) (dig "networkPolicy" "istio" false .Values) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "common.metadata" (dict "root" . "name" (print .System "-istio") "app" .System) | nindent 2 }}
spec:
  podSelector:
    matchExpressions:
      - key: app
        operator: In
        values:
          {{- range list "" "-backup" "-backup-agent" "-test" }}
          - {{ $.Installation }}{{ . }}
          {{- end }}
  policyTypes: [Ingress, Egress]
  # The mesh's tunnel, which leads to all of a pod's ports, and the sidecar's metrics.
  ingress:
    - ports:
        - { port: 15008, protocol: TCP }
        - { port: 15020, protocol: TCP }
  # The tunnel, and the control plane.
  egress:
    - ports:
        - { port: 15008, protocol: TCP }
        - { port: 15012, protocol: TCP }
{{- end }}
