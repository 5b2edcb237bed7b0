{{- include "common.init" . }}
{{- $monitor := .Values.metrics.podMonitor }}
{{- if $monitor.enabled }}
{{- $apps := dict
  "blockchain" (list "miner" "webserver")
  "mojave" (list "mojave-sequencer" "mojave-node" "mojave-prover" "mojave-signer") }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "common.metadata" (dict "root" . "name" .System "labels" $monitor.labels) | nindent 2 }}
spec:
  # By `app`, which pods of every version have. An upgrade would otherwise hide some of them from the alerts.
  selector:
    matchExpressions:
      - key: app
        operator: In
        values:
          {{- range append (get $apps .System | default (list .System)) (print .System "-backup-agent") }}
          - {{ include "common.name" (list $ .) }}
          {{- end }}
  podMetricsEndpoints:
    {{- range ternary (list "raft" "health") (list "health") (eq .System "whitewater") }}
    - port: {{ . }}
      interval: {{ quote $monitor.interval }}
      {{- if and (eq . "raft") (dig "tls" "enabled" false $.Values) }}
      # Pods are scraped at their addresses, which no certificate names.
      scheme: https
      tlsConfig: { insecureSkipVerify: true }
      {{- end }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $.System }} }
        {{- include "common.list" $monitor.relabelings | nindent 8 }}
      {{- with $monitor.metricRelabelings }}
      metricRelabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
{{- end }}
