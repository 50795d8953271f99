# The services for customers and partners. Both use every node that is ready; Kubernetes takes out a drained node, because it is not ready.
apiVersion: v1
kind: Service
metadata:
  name: netbank-customers
  labels: {app.kubernetes.io/name: netbank}
spec:
  # ingress.yaml leads here.
  type: ClusterIP
  selector: {app.kubernetes.io/name: netbank}
  ports:
    - {name: customers, port: 8080, targetPort: customers}
---
apiVersion: v1
kind: Service
metadata:
  name: netbank-partners
  labels: {app.kubernetes.io/name: netbank}
spec:
  # TLS passes through, because the nodes check partners' certificates.
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector: {app.kubernetes.io/name: netbank}
  ports:
    - {name: partners, port: 8443, targetPort: partners}
