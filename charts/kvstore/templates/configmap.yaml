{{- include "common.init" . }}
{{- $live := merge (include "kvstore.plan" . | fromJson).config (pick .Values.config "MASTER_ORDINAL") }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "common.metadata" (dict "root" . "name" "kvstore-config" "app" "kvstore") | nindent 2 }}
data:
  {{- include "common.strings" (merge $live (include "kvstore.startSettings" . | fromYaml)) | nindent 2 }}
