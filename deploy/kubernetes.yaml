# Three members in any namespace, without TLS. See docs/store/containers.md.

# The client service, which routes to ready members.
apiVersion: v1
kind: Service
metadata:
  name: raftwright
spec:
  selector:
    app.kubernetes.io/name: raftwright
  ports:
    - name: client
      port: 2379
---
# Gives each pod a DNS name even before it is ready, because it must reach its peers to become ready.
apiVersion: v1
kind: Service
metadata:
  name: raftwright-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: raftwright
  ports:
    - name: client
      port: 2379
    - name: peer
      port: 2380
    - name: metrics
      port: 2381
---
# The peer port checks no permissions, so only members may reach it. This needs a network plugin that enforces policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: raftwright
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: raftwright
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: raftwright
      ports:
        - port: 2380
    # Clients and metrics. Add `from` here to admit only your own pods.
    - ports:
        - port: 2379
        - port: 2381
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftwright
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: raftwright
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftwright
spec:
  serviceName: raftwright-peers
  replicas: 3
  # Otherwise the second pod would wait until the first is ready, which needs the second.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: raftwright
  template:
    metadata:
      labels:
        app.kubernetes.io/name: raftwright
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: raftwright
      containers:
        - name: member
          # Build deploy/Dockerfile, push it to your registry with its version as the tag, and name it here.
          image: registry.example/raftwright:VERSION
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: DOMAIN
              value: raftwright-peers.$(NAMESPACE).svc
            - name: ETCD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ETCD_LISTEN_CLIENT_URLS
              value: http://0.0.0.0:2379
            - name: ETCD_LISTEN_PEER_URLS
              value: http://0.0.0.0:2380
            - name: ETCD_LISTEN_METRICS_URLS
              value: http://0.0.0.0:2381
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: http://$(ETCD_NAME).$(DOMAIN):2379
            - name: ETCD_INITIAL_CLUSTER
              value: raftwright-0=http://raftwright-0.$(DOMAIN):2380,raftwright-1=http://raftwright-1.$(DOMAIN):2380,raftwright-2=http://raftwright-2.$(DOMAIN):2380
            # Unique per namespace, because a stale address may point to a pod of the same name in another one.
            - name: ETCD_INITIAL_CLUSTER_TOKEN
              value: $(DOMAIN)
            # After the first start, run this. Then empty volumes never bootstrap a new cluster:
            #   kubectl create configmap raftwright --from-literal=cluster-state=existing
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom:
                configMapKeyRef:
                  name: raftwright
                  key: cluster-state
                  optional: true
            - name: ETCD_REJOIN
              value: "true"
            # For backups, enable this and the volume below.
            # - name: ETCD_BACKUP_DIR
            #   value: /var/lib/raftwright-backups/store
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
            - name: metrics
              containerPort: 2381
          # A member responds once it has loaded its data or found its cluster. This probe allows up to a day.
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 43200
          # Liveness does not require a quorum, because a restart would not restore one.
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 250m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/raftwright
            # - name: backups
            #   mountPath: /var/lib/raftwright-backups
      # volumes:
      #   - name: backups
      #     persistentVolumeClaim:
      #       claimName: raftwright-backups
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
