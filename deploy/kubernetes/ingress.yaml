# Customers' TLS ends here. kustomization.yaml fills in the host. Partners have a Service of their own, because their TLS must pass through.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: netbank-customers
  labels: {app.kubernetes.io/name: netbank}
spec:
  # Add ingressClassName if the cluster has no default class.
  tls:
    - {hosts: [CUSTOMER_HOST], secretName: netbank-customer-tls}
  rules:
    - host: CUSTOMER_HOST
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: netbank-customers, port: {name: customers}}
