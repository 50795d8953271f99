# Workers, which serve customers and partners and have no journal. Operators set their number with `netbank scale`, and the leader changes the
# scale of this Deployment. Do not add a HorizontalPodAutoscaler. node.yaml has the rest of their pods.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netbank-workers
spec:
  maxUnavailable: 25%
  selector:
    matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: netbank-worker
  labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
spec:
  # There is no number of replicas here, because every `kubectl apply` would set it back, in the middle of a sale.
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 25%, maxUnavailable: 0}}
  selector:
    matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
  template:
    metadata:
      labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
    spec:
      serviceAccountName: netbank-worker
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
      containers:
        - name: netbank
          # Without a data directory a worker's identity ends with its pod, and the leader removes it from the cluster.
          args: [--role=worker]
          # A worker that reaches no coordinator would wait for ever. Stopped after a minute, it says why in its last line, which `netbank scale` quotes.
          startupProbe:
            httpGet: {path: /readyz, port: customers}
            periodSeconds: 1
            failureThreshold: 60
          resources: {requests: {cpu: "1", memory: 512Mi}, limits: {memory: 2Gi}}
