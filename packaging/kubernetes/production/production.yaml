# TLS and users. The secret quorate-tls has tls.crt, tls.key and ca.crt, as `quorate certificates` and cert-manager write them.
# Any certificate from that authority can act as a member. The secret quorate-root has the first password of root.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  template:
    spec:
      containers:
        - name: quorate
          env: # The first two must stay in front, because the others contain them.
            - { name: POD_NAME }
            - { name: POD_NAMESPACE }
            - { name: QUORATE_TLS_DIR, value: /etc/quorate/tls }
            - { name: QUORATE_INITIAL_ROOT_PASSWORD_FILE, value: /etc/quorate/root/password }
            - { name: ETCD_LISTEN_PEER_URLS, value: "https://0.0.0.0:2380" }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "https://$(POD_NAME).quorate-members:2380" }
            - name: ETCD_INITIAL_CLUSTER
              value: >-
                quorate-0=https://quorate-0.quorate-members:2380,
                quorate-1=https://quorate-1.quorate-members:2380,
                quorate-2=https://quorate-2.quorate-members:2380
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "https://0.0.0.0:2379" }
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: https://$(POD_NAME).quorate-members.$(POD_NAMESPACE).svc:2379
            - { name: QUORATE_LISTEN_KAFKA_URLS, value: "SASL_SSL://0.0.0.0:9092" }
            - name: QUORATE_ADVERTISE_KAFKA_URLS
              value: SASL_SSL://$(POD_NAME).quorate-members.$(POD_NAMESPACE).svc:9092
            - { name: QUORATE_LISTEN_REDIS_URLS, value: "rediss://0.0.0.0:6379" }
            - { name: QUORATE_LISTEN_REDIS_SENTINEL_URLS, value: "rediss://0.0.0.0:26379" }
            - name: QUORATE_ADVERTISE_REDIS_URLS
              value: rediss://$(POD_NAME).quorate-members.$(POD_NAMESPACE).svc:6379
            # Kafka and Redis get a process each. More processes need more ports: see docs/operate/processes.md.
            - { name: QUORATE_PROCESSES, value: "kafka=1,redis=1" }
          resources: # 512 MiB and the memory for key names and Redis data
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: tls, mountPath: /etc/quorate/tls, readOnly: true }
            - { name: root, mountPath: /etc/quorate/root, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: quorate-tls, defaultMode: 0440 }
        - name: root
          secret: { secretName: quorate-root, defaultMode: 0440 }
