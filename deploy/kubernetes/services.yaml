# The services for customers and partners. Both use every node that is ready; Kubernetes takes out a drained node, because it is not ready.
apiVersion: v1
kind: Service
metadata:
  name: netbank-customers
  labels: {app.kubernetes.io/name: netbank}
spec:
  # TLS ends at an ingress in front. It must send the client's address with X-Forwarded-For or the PROXY protocol; name it in the nodes' --proxy-from.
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
