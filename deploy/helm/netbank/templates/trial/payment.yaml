{{- /* Only a trial has a test, because a payment at a real core moves real money. */}}
{{- if .Values.trial }}
apiVersion: v1
kind: Pod
metadata:
  name: netbank-test-payment
  labels: {app.kubernetes.io/name: netbank-lab}
  annotations: {helm.sh/hook: test}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "netbank.pod" . | nindent 2 }}
  containers:
    - name: pay
      image: {{ include "netbank.labImage" . }}
      args: [pay, /bank, --enroll, --wait=2m]
      {{- include "netbank.restricted" . | nindent 6 }}
      {{- include "netbank.jobResources" . | nindent 6 }}
      volumeMounts:
        {{- include "netbank.folderMounts" . | nindent 8 }}
  volumes:
    {{- include "netbank.folderVolumes" . | nindent 4 }}
{{- end }}
