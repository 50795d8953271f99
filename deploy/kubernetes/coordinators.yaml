# Three coordinators, which keep the journal, vote, and serve customers and partners. node.yaml has the rest of their pods.
apiVersion: v1
kind: Service
metadata:
  name: netbank-coordinators
  labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
spec:
  clusterIP: None
  # The coordinators must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
  ports:
    - {name: peer, port: 7000, targetPort: peer}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netbank-coordinators
spec:
  # Payments stop if only one coordinator is left.
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: netbank-coordinator
  labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
spec:
  serviceName: netbank-coordinators
  # The first coordinators wait for each other. Started one after the other, they would wait for ever.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
  template:
    metadata:
      labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
    spec:
      serviceAccountName: netbank-coordinator
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
        # With DoNotSchedule, a coordinator could not start on machines without zones, or if two disks are in one zone already.
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
      containers:
        - name: netbank
          args:
            - --data-dir=$(DATA_DIR)
            - --peer-addr=0.0.0.0:7000
            - --peer-advertise=$(POD_NAME).netbank-coordinators:7000
            - --bootstrap-expect=3
            # Only for a coordinator that has lost its disk: see docs/kubernetes.md.
            - --join-token-file=/join/token
            - --archive=$(ARCHIVE)
            - --archive-credentials=/archive/credentials
            - --scale=kubernetes
            - --scale-kubernetes=deployments/netbank-worker
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: peer, containerPort: 7000}
          resources: {requests: {cpu: "1", memory: 1Gi}, limits: {memory: 4Gi}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: join, mountPath: /join, readOnly: true}
            - {name: archive, mountPath: /archive, readOnly: true}
      volumes:
        - {name: join, secret: {secretName: netbank-coordinator-token, defaultMode: 0440, optional: true}}
        - {name: archive, secret: {secretName: netbank-archive, defaultMode: 0440, optional: true}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 50Gi}}
