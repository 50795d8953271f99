apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netbank
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: netbank}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {protocol: TCP, port: customers}
        - {protocol: TCP, port: partners}
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: netbank}
      ports:
        - {protocol: TCP, port: peer}
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ quote .Values.monitoring.namespace }}}
        - podSelector:
            matchLabels: {app.kubernetes.io/component: rollout}
      ports:
        - {protocol: TCP, port: metrics}
    {{- if .Values.trial }}
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: netbank-lab}
      ports:
        - {protocol: TCP, port: 9090}
    {{- end }}
