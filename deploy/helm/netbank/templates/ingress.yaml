{{- if not .Values.trial -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: netbank-customers
  labels: {app.kubernetes.io/name: netbank}
  {{- with .Values.ingress.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - {hosts: [{{ include "netbank.customerHost" . }}], secretName: netbank-customer-tls}
  rules:
    - host: {{ include "netbank.customerHost" . }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: netbank-customers, port: {name: customers}}
{{- end }}
