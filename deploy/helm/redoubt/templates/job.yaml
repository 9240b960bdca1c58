{{- if .Values.job }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "redoubt.metadata" (list . "-job" "job") | nindent 2 }}
spec:
  # Whether a recovery is run again is for a person to say.
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "redoubt.podLabels" (list . "job") | nindent 8 }}
      annotations:
        {{- include "redoubt.nodeAnnotations" . | nindent 8 }}
    spec:
      {{- include "redoubt.nodePod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: job
          {{- include "redoubt.nodeContainer" . | nindent 10 }}
          args:
            {{- range .Values.job }}
            - {{ ternary . (toJson .) (kindIs "string" .) | quote }}
            {{- end }}
{{- end }}
