{{- include "common.init" . }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "common.metadata" (dict "root" . "name" "whitewater-netpol" "app" "whitewater") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app: {{ .Installation }}
  policyTypes: [Ingress, Egress]
  ingress:
    # Clients, members and metrics share the first port.
    - ports:
        - { port: 8090, protocol: TCP }
        - { port: 2379, protocol: TCP }
      {{- include "common.clientPeers" . | nindent 6 }}
    {{- include "common.list" .Values.networkPolicy.extraIngress | nindent 4 }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              app: {{ .Installation }}
    {{- include "common.dnsEgress" . | nindent 4 }}
    {{- include "common.apiEgress" . | nindent 4 }}
    {{- include "common.list" .Values.networkPolicy.extraEgress | nindent 4 }}
{{- end }}
