# Everybody may connect to the ports for customers and partners, but only netbank's own nodes to the port for other nodes. The operator port
# listens on loopback. Metrics are for the namespace in which Prometheus runs, and for the rollout.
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
            matchLabels: {kubernetes.io/metadata.name: monitoring}
        - podSelector:
            matchLabels: {app.kubernetes.io/component: rollout}
      ports:
        - {protocol: TCP, port: metrics}
