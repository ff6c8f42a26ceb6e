# Three nodes with keys on one machine (docs/start/install.md):
#   docker compose -f launch/compose.yaml up -d
#   docker compose -f launch/compose.yaml run --rm cli status

x-node: &node
  image: raftbus
  command: [node, --data, /var/lib/raftbus/data, --keys, /var/lib/raftbus/node.key,
            --peers, "1=tcp://n1:7239,2=tcp://n2:7239,3=tcp://n3:7239"]
  depends_on: {keys: {condition: service_completed_successfully}}
  restart: on-failure
  stop_grace_period: 15s

services:
  # Gives each volume its key, at the first start only.
  keys:
    image: raftbus
    build: {context: .., dockerfile: launch/Dockerfile}
    user: root
    entrypoint: [sh, -ec]
    command:
      - |
        if ls /volumes/*/*.key 2>/dev/null; then exit 0; fi
        raftbus keys init /tmp/keys
        chown raftbus /volumes/*
        for n in n1 n2 n3; do install -o raftbus -m 600 /tmp/keys/$$n.key /volumes/$$n/node.key; done
        install -o raftbus -m 600 /tmp/keys/admin.key /volumes/admin/admin.key
    volumes: ["n1:/volumes/n1", "n2:/volumes/n2", "n3:/volumes/n3", "admin:/volumes/admin"]

  n1:
    <<: *node
    environment: {RAFTBUS_ID: "1", RAFTBUS_CLIENT: "tcp://n1:7238", RAFTBUS_TRACE: "tcp://n1:7241"}
    volumes: ["n1:/var/lib/raftbus"]
    ports: ["127.0.0.1:7238:7238"]
  n2:
    <<: *node
    environment: {RAFTBUS_ID: "2", RAFTBUS_CLIENT: "tcp://n2:7238", RAFTBUS_TRACE: "tcp://n2:7241"}
    volumes: ["n2:/var/lib/raftbus"]
    ports: ["127.0.0.1:7248:7238"]
  n3:
    <<: *node
    environment: {RAFTBUS_ID: "3", RAFTBUS_CLIENT: "tcp://n3:7238", RAFTBUS_TRACE: "tcp://n3:7241"}
    volumes: ["n3:/var/lib/raftbus"]
    ports: ["127.0.0.1:7258:7238"]

  # The command line, with the admin's key.
  cli:
    image: raftbus
    profiles: [cli]
    command: [status]
    environment: {RAFTBUS_ENDPOINTS: "n1,n2,n3", RAFTBUS_KEY: /var/lib/raftbus/admin.key}
    volumes: ["admin:/var/lib/raftbus"]

volumes: {n1: {}, n2: {}, n3: {}, admin: {}}
