{{- include "common.init" . }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "common.metadata" (dict "root" . "name" "kvstore-netpol" "app" "kvstore") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app: {{ .Installation }}
  policyTypes: [Ingress, Egress]
  ingress:
    # Clients.
    - ports:
        - { port: 5555, protocol: TCP }
        - { port: 26379, protocol: TCP }
      {{- include "common.clientPeers" . | nindent 6 }}
    # Replication, and the bus between shards.
    - ports:
        - { port: 5556, protocol: TCP }
        - { port: 5557, protocol: TCP }
      from:
        - podSelector:
            matchLabels:
              app: {{ .Installation }}
    # A restore after the loss of all disks, startFromBackup, and a standby.
    - ports:
        - { port: 5559, protocol: TCP }
      from:
        - podSelector:
            matchLabels:
              app: {{ .Installation }}-backup-agent
    # Metrics.
    - ports:
        - { port: 8080, protocol: TCP }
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
