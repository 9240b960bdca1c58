{{- if .Values.job }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "redoubt.metadata" (list . "-job" "job") | nindent 2 }}
spec:
  # Whether a recovery is run again is for a person to say.
  backoffLimit: 0
  {{- include "redoubt.jobTemplate" (list . .Values.job) | nindent 2 }}
{{- end }}
