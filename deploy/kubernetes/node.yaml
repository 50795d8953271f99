# What the pods of coordinators and workers have in common. kustomization.yaml merges it into both, whatever its kind and name.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: node
spec:
  template:
    spec:
      # A node that is being stopped ends after --drain-notice, its queued payments (at most --confirm-wait) and at most 30 more seconds.
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        # Otherwise every start would first change the owner of every file of the journal.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: netbank
          image: netbank
          command: [/netbank, serve, --config=/config/netbank.yaml, "--customer-url=https://$(CUSTOMER_HOST)"]
          envFrom:
            - configMapRef: {name: netbank-env}
          env:
            # For operators' commands inside the pod.
            - {name: NETBANK_OPERATOR_TOKEN_FILE, value: /run/netbank/operator.token}
          ports:
            - {name: customers, containerPort: 8080}
            - {name: partners, containerPort: 8443}
            - {name: metrics, containerPort: 9091}
          # There is no liveness probe, because a node whose disk hangs stops by itself, and a slow node must not be killed.
          readinessProbe:
            httpGet: {path: /readyz, port: customers}
            periodSeconds: 2
            timeoutSeconds: 2
            # One late answer must not take a busy node out: its customers would overload the others.
            failureThreshold: 3
          # The pod's status then has the end of the log, from which `netbank scale` quotes why a worker has ended.
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            - {name: run, mountPath: /run/netbank}
            - {name: tmp, mountPath: /tmp}
            - {name: authorities, mountPath: /authorities, readOnly: true}
            - {name: kek, mountPath: /kek, readOnly: true}
            - {name: gateway, mountPath: /gateway, readOnly: true}
            - {name: partner, mountPath: /partner, readOnly: true}
            - {name: core, mountPath: /core, readOnly: true}
      volumes:
        - {name: config, configMap: {name: netbank-config}}
        - {name: run, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
        # On disk and without sizeLimit, so that a large input neither takes the node's memory nor evicts its pod.
        - {name: tmp, emptyDir: {}}
        - {name: authorities, configMap: {name: netbank-authorities, optional: true}}
        # Mode: netbank refuses a secret that others than root and its group can read.
        # Optional: netbank ends and names a file that it lacks, whereas a pod would wait for it with no reason in its status.
        - {name: kek, secret: {secretName: netbank-kek, defaultMode: 0440, optional: true}}
        - {name: gateway, secret: {secretName: netbank-gateway, defaultMode: 0440, optional: true}}
        - {name: partner, secret: {secretName: netbank-partner-tls, defaultMode: 0440, optional: true}}
        - {name: core, secret: {secretName: netbank-core, defaultMode: 0440, optional: true}}
