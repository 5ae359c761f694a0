# TLS with client certificates instead of users. The secrets have the keys tls.crt, tls.key and ca.crt, as cert-manager writes
# them, valid for servers and clients. Use two authorities: clients need a certificate from the first, members from the second.
#   quorate-client-tls: quorate, quorate.NAMESPACE.svc, *.quorate-members.NAMESPACE.svc
#   quorate-member-tls: quorate-0.quorate-members, quorate-1.quorate-members, quorate-2.quorate-members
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
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "https://0.0.0.0:2379" }
            - {
                name: ETCD_ADVERTISE_CLIENT_URLS,
                value: "https://$(POD_NAME).quorate-members.$(POD_NAMESPACE).svc:2379",
              }
            - { name: ETCD_CERT_FILE, value: /etc/quorate/client/tls.crt }
            - { name: ETCD_KEY_FILE, value: /etc/quorate/client/tls.key }
            - { name: ETCD_TRUSTED_CA_FILE, value: /etc/quorate/client/ca.crt }
            - { name: ETCD_LISTEN_PEER_URLS, value: "https://0.0.0.0:2380" }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "https://$(POD_NAME).quorate-members:2380" }
            - name: ETCD_INITIAL_CLUSTER
              value: >-
                quorate-0=https://quorate-0.quorate-members:2380,
                quorate-1=https://quorate-1.quorate-members:2380,
                quorate-2=https://quorate-2.quorate-members:2380
            - { name: ETCD_PEER_CERT_FILE, value: /etc/quorate/member/tls.crt }
            - { name: ETCD_PEER_KEY_FILE, value: /etc/quorate/member/tls.key }
            - { name: ETCD_PEER_TRUSTED_CA_FILE, value: /etc/quorate/member/ca.crt }
            - { name: QUORATE_LISTEN_KAFKA_URLS, value: "SSL://0.0.0.0:9092" }
            - {
                name: QUORATE_ADVERTISE_KAFKA_URLS,
                value: "SSL://$(POD_NAME).quorate-members.$(POD_NAMESPACE).svc:9092",
              }
            - { name: QUORATE_LISTEN_REDIS_URLS, value: "rediss://0.0.0.0:6379" }
            - { name: QUORATE_LISTEN_REDIS_SENTINEL_URLS, value: "rediss://0.0.0.0:26379" }
            - name: QUORATE_ADVERTISE_REDIS_URLS
              value: rediss://$(POD_NAME).quorate-members.$(POD_NAMESPACE).svc:6379
          volumeMounts:
            - { name: client-tls, mountPath: /etc/quorate/client, readOnly: true }
            - { name: member-tls, mountPath: /etc/quorate/member, readOnly: true }
      volumes:
        - name: client-tls
          secret: { secretName: quorate-client-tls, defaultMode: 0440 }
        - name: member-tls
          secret: { secretName: quorate-member-tls, defaultMode: 0440 }
