{{- $selector := ternary "{app.kubernetes.io/component: fallback}" "{app.kubernetes.io/name: netbank}" .Values.restore.enabled }}
{{- $type := ternary "ClusterIP" .Values.partnerService.type .Values.trial -}}
apiVersion: v1
kind: Service
metadata:
  name: netbank-customers
  labels: {app.kubernetes.io/name: netbank}
spec:
  type: ClusterIP
  selector: {{ $selector }}
  ports:
    - {name: customers, port: 8080, targetPort: customers}
---
apiVersion: v1
kind: Service
metadata:
  name: netbank-partners
  labels: {app.kubernetes.io/name: netbank}
  {{- with .Values.partnerService.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ $type }}
  {{- if ne $type "ClusterIP" }}
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{ $selector }}
  ports:
    - {name: partners, port: 8443, targetPort: partners}
