# Three nodes and two workers in the namespace "glassraft", for Kubernetes 1.31 or later.
# docs/how-to/kubernetes.md describes the images and the secret. This has not been run on a Kubernetes cluster.
apiVersion: v1
kind: ConfigMap
metadata: {name: glassraft, namespace: glassraft}
data:
  # Changed only to replace a node that has lost its volume.
  start-option: --new-with-peers
  # A pod's /etc/hosts contains its fully qualified name, so a node finds its own address without waiting for DNS.
  config.json: |
    {
      "nodes": [
        {"id": 1, "host": "node-1.nodes.glassraft.svc.cluster.local", "port": 7401},
        {"id": 2, "host": "node-2.nodes.glassraft.svc.cluster.local", "port": 7401},
        {"id": 3, "host": "node-3.nodes.glassraft.svc.cluster.local", "port": 7401}
      ],
      "folders": {"data": "/data/node", "logs": "/data/logs"},
      "log_heartbeats": false,
      "secrets": "secrets.json"
    }
---
apiVersion: v1
kind: Service
metadata: {name: nodes, namespace: glassraft}
spec:
  clusterIP: None
  # Nodes must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: {app: glassraft-node}
  ports:
    - {name: rpc, port: 7401}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: node, namespace: glassraft}
spec:
  serviceName: nodes
  # Scaling does not change the cluster's membership.
  replicas: 3
  ordinals: {start: 1}
  # By default, the second pod would wait for the first, which cannot become ready alone.
  podManagementPolicy: Parallel
  # During an upgrade, let a pod's old address expire from DNS caches before the next pod stops.
  minReadySeconds: 30
  selector:
    matchLabels: {app: glassraft-node}
  template:
    metadata:
      labels: {app: glassraft-node}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: glassraft-node}
      containers:
        - name: node
          image: registry.example.org/glassraft:1
          args: ["node", "--id", "$(NODE_ID)", "$(START_OPTION)"]
          env:
            - name: NODE_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: START_OPTION
              valueFrom:
                configMapKeyRef: {name: glassraft, key: start-option}
            - name: GLASSRAFT_SECRETS
              valueFrom:
                secretKeyRef: {name: glassraft, key: secrets.json}
          ports:
            - {name: rpc, containerPort: 7401}
          # A node checks its files when it starts, which takes longer with more data.
          startupProbe:
            httpGet: {path: /healthz, port: 7401}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /healthz, port: 7401}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: 7401}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          volumeMounts:
            - {name: config, mountPath: /etc/glassraft}
            - {name: data, mountPath: /data}
      volumes:
        - name: config
          configMap: {name: glassraft}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: nodes, namespace: glassraft}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: glassraft-node}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker, namespace: glassraft}
spec:
  replicas: 2
  selector:
    matchLabels: {app: glassraft-worker}
  template:
    metadata:
      labels: {app: glassraft-worker}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsUser: 10001, runAsNonRoot: true}
      # Longer than --grace, after which the worker still has to stop its job processes and release their jobs.
      terminationGracePeriodSeconds: 45
      containers:
        - name: worker
          image: registry.example.org/reports:1
          args: ["worker", "--tasks", "reports.py", "--concurrency", "4", "--grace", "25"]
          env:
            - name: GLASSRAFT_CLUSTER
              value: "node-1.nodes.glassraft.svc.cluster.local:7401,\
                node-2.nodes.glassraft.svc.cluster.local:7401,\
                node-3.nodes.glassraft.svc.cluster.local:7401"
            - name: GLASSRAFT_SECRET
              valueFrom:
                secretKeyRef: {name: glassraft, key: apps}
          resources:
            requests: {cpu: 500m, memory: 512Mi}
