# Three members on one machine, with TLS and users. They survive the loss of a process, but not of the machine.
# ADDRESS is the name or address at which clients and containers reach this machine. docs/operate/deploy.md has the steps.
name: quorate

x-member: &member
  image: quorate # from the Containerfile
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  env_file: quorate.env

x-cluster: &cluster
  QUORATE_INITIAL_CLUSTER: n1=https://n1:2380,n2=https://n2:2380,n3=https://n3:2380

services:
  n1:
    <<: *member
    volumes: ["n1:/var/lib/quorate", "./secrets:/etc/quorate:ro,z"]
    ports: ["2379:2379", "9092:9092", "9192:9192", "6379:6379", "26380:26379"]
    environment:
      <<: *cluster
      QUORATE_NAME: n1
      QUORATE_INITIAL_ADVERTISE_PEER_URLS: https://n1:2380
      QUORATE_ADVERTISE_CLIENT_URLS: https://${ADDRESS:?set it to the address of this machine}:2379
      QUORATE_ADVERTISE_KAFKA_URLS: SASL_SSL://${ADDRESS}:9092
      QUORATE_ADVERTISE_REDIS_URLS: rediss://${ADDRESS}:6379
      QUORATE_ADVERTISE_REDIS_SENTINEL_URL: rediss://${ADDRESS}:26380
  n2:
    <<: *member
    volumes: ["n2:/var/lib/quorate", "./secrets:/etc/quorate:ro,z"]
    ports: ["22379:2379", "19092:9092", "19192:9192", "16379:6379", "26381:26379"]
    environment:
      <<: *cluster
      QUORATE_NAME: n2
      QUORATE_INITIAL_ADVERTISE_PEER_URLS: https://n2:2380
      QUORATE_ADVERTISE_CLIENT_URLS: https://${ADDRESS}:22379
      QUORATE_ADVERTISE_KAFKA_URLS: SASL_SSL://${ADDRESS}:19092
      QUORATE_ADVERTISE_REDIS_URLS: rediss://${ADDRESS}:16379
      QUORATE_ADVERTISE_REDIS_SENTINEL_URL: rediss://${ADDRESS}:26381
  n3:
    <<: *member
    volumes: ["n3:/var/lib/quorate", "./secrets:/etc/quorate:ro,z"]
    ports: ["32379:2379", "29092:9092", "29192:9192", "26379:6379", "26382:26379"]
    environment:
      <<: *cluster
      QUORATE_NAME: n3
      QUORATE_INITIAL_ADVERTISE_PEER_URLS: https://n3:2380
      QUORATE_ADVERTISE_CLIENT_URLS: https://${ADDRESS}:32379
      QUORATE_ADVERTISE_KAFKA_URLS: SASL_SSL://${ADDRESS}:29092
      QUORATE_ADVERTISE_REDIS_URLS: rediss://${ADDRESS}:26379
      QUORATE_ADVERTISE_REDIS_SENTINEL_URL: rediss://${ADDRESS}:26382

volumes: { n1: {}, n2: {}, n3: {} }
