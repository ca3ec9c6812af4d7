# A cluster on Kubernetes 1.28 or newer: kubectl apply -f deploy/cluster.yaml
#
#   kubectl run -it --rm --image holdfast:latest --image-pull-policy IfNotPresent --restart Never shell -- \
#     shell --endpoints holdfast-client:7001
#
# Grow it with `kubectl scale statefulset holdfast --replicas 5`: new nodes join, and partitions move to them.
#
# To shrink it, first empty the nodes with the highest ids (`holdfast cluster drain 5`), then scale. Do not remove
# them: a StatefulSet uses their ids again, and Holdfast never accepts a removed one. After scaling up again,
# `holdfast cluster undrain 5` takes the node back.
#
# If the volume of a node is lost, for example of node 2, delete its claim, and start only this node with --rejoin:
#
#   kubectl patch statefulset holdfast -p '{"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": null}}}'
#   kubectl set env statefulset/holdfast HOLDFAST_REJOIN=true
#   kubectl delete pod holdfast-2
#   kubectl set env statefulset/holdfast HOLDFAST_REJOIN-     # when the node is ready; then apply this file again
#
# For encryption and authentication, store the certificates of each node in a secret, and apply this file without
# the marks "tls:" (docs/operate/security.md says how a running cluster changes over):
#
#   holdfast certs create --cluster holdfast --nodes 1=holdfast-client,2=holdfast-client,3=holdfast-client
#   kubectl create secret generic holdfast-node-1 --from-file certs/node-1     # ca.crt, tls.crt and tls.key; likewise 2 and 3
#   sed 's/# tls: //' deploy/cluster.yaml | kubectl apply -f -
#
# To serve a keyspace to etcd's clients at https://holdfast-client:2379 (docs/etcd/keyspaces.md), remove the marks "etcd:" as
# well. Without certificates, the port needs --insecure. Each further keyspace needs a port of its own.
#
#   sed 's/# tls: //; s/# etcd: //' deploy/cluster.yaml | kubectl apply -f -
apiVersion: v1
kind: Service
metadata:
  name: holdfast
spec:
  clusterIP: None
  # Nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app: holdfast}
  ports:
    - {name: grpc, port: 7001}
    - {name: metrics, port: 7002}
---
# For clients: any node that is ready. It tells them the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-client
spec:
  selector: {app: holdfast}
  ports:
    - {name: grpc, port: 7001}
    # etcd: - {name: etcd, port: 2379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: holdfast}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
spec:
  serviceName: holdfast
  replicas: 3
  # Ids start at 1.
  ordinals: {start: 1}
  # A node alone never becomes ready, so all must start at once.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {app: holdfast}
  template:
    metadata:
      labels: {app: holdfast}
    spec:
      # A graceful stop takes up to 20 s.
      terminationGracePeriodSeconds: 60
      # Variables of a Service named holdfast would look like settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # A new volume belongs to root. This lets the program write to it.
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: holdfast}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: holdfast}
      containers:
        - name: node
          # The image is built from deploy/Dockerfile. For the tag latest, Kubernetes would otherwise pull it from
          # Docker Hub at every start. To upgrade, set a new tag.
          image: holdfast:latest
          imagePullPolicy: IfNotPresent
          args:
            - server
            - --cluster=holdfast
            - --data=/data
            - --listen=:7001
            - --metrics-addr=:7002
            - --advertise=holdfast-$(HOLDFAST_ID).holdfast.$(NAMESPACE).svc:7001
            # The nodes that create the cluster. The others join it, so this list never changes.
            - --peers=1=holdfast-1.holdfast.$(NAMESPACE).svc:7001,2=holdfast-2.holdfast.$(NAMESPACE).svc:7001,3=holdfast-3.holdfast.$(NAMESPACE).svc:7001
            # tls: - --tls-dir=/tls/node-$(HOLDFAST_ID)
            # etcd: - --etcd-listen=default=:2379
          env:
            - name: HOLDFAST_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # Replicas are spread over zones. Kubernetes sets this label from version 1.35 on; before, it is empty,
            # and `holdfast cluster zone` sets the zones of nodes.
            - name: HOLDFAST_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
          ports:
            - {name: grpc, containerPort: 7001}
            # etcd: - {name: etcd, containerPort: 2379}
            # Keep it private: it also serves metrics and profiles.
            - {name: metrics, containerPort: 7002}
          # A later node waits here for the first ones.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A node is ready once its replicas have caught up. Updates wait for this before they restart the next one.
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          # --cache-size and --memory-limit follow the memory limit.
          resources:
            requests: {cpu: "1", memory: 4Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            # tls: - {name: tls, mountPath: /tls, readOnly: true}
      # One line for each node. Renewed certificates reach the nodes without a restart.
      # tls: volumes:
      # tls:   - name: tls
      # tls:     projected:
      # tls:       defaultMode: 0440
      # tls:       sources:
      # tls:         - secret: {name: holdfast-node-1, optional: true, items: [{key: ca.crt, path: node-1/ca.crt}, {key: tls.crt, path: node-1/tls.crt}, {key: tls.key, path: node-1/tls.key}]}
      # tls:         - secret: {name: holdfast-node-2, optional: true, items: [{key: ca.crt, path: node-2/ca.crt}, {key: tls.crt, path: node-2/tls.crt}, {key: tls.key, path: node-2/tls.key}]}
      # tls:         - secret: {name: holdfast-node-3, optional: true, items: [{key: ca.crt, path: node-3/ca.crt}, {key: tls.crt, path: node-3/tls.crt}, {key: tls.key, path: node-3/tls.key}]}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
