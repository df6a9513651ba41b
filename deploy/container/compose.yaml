# Three peers on one host:
#   docker compose up --wait
# The console is then at http://127.0.0.1:9095/ui/. This prints its password:
#   docker compose exec peer1 cat /run/secrets/admin-token
x-peer: &peer
  image: underlay
  pull_policy: never
  depends_on: {secrets: {condition: service_completed_successfully}}
  restart: unless-stopped
  stop_grace_period: 90s
  mem_limit: 4g
  healthcheck: # passes while the peer takes part in the cluster
    test: [CMD, curl, -fsS, -o, /dev/null, 'http://127.0.0.1:9095/readyz']
    interval: 5s
    timeout: 5s
    start_period: 2m
  environment: &settings
    UNDERLAY_CLUSTER_SECRET_FILE: /run/secrets/secret
    UNDERLAY_CLUSTER_PEERS: peer1:9096,peer2:9096,peer3:9096
    UNDERLAY_API_LISTEN: 0.0.0.0:9095
    UNDERLAY_S3_LISTEN: 0.0.0.0:9098
    UNDERLAY_API_ADMIN_TOKEN_FILE: /run/secrets/admin-token
    UNDERLAY_SHUTDOWN_TIMEOUT: 30s

services:
  # Generates the cluster's secret and the admin token once. Files of these names in this directory
  # take precedence.
  secrets:
    image: underlay
    pull_policy: never # builds only a missing image, because a new one restarts all peers at once
    build: {context: ../.., dockerfile: deploy/container/Dockerfile}
    user: root
    volumes: ['secrets:/run/secrets', '.:/given:ro']
    healthcheck: {disable: true}
    entrypoint:
      - sh
      - -ec
      - |
        umask 077
        cd /run/secrets
        for file in secret admin-token; do
          if [ -e "/given/$$file" ]; then
            cp "/given/$$file" .
          elif [ ! -s "$$file" ]; then
            od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$$file"
          fi
          chown underlay: "$$file"
        done
  peer1:
    <<: *peer
    environment: {<<: *settings, UNDERLAY_NAME: peer1}
    volumes: ['peer1:/var/lib/underlay', 'secrets:/run/secrets:ro']
    ports: ['127.0.0.1:8080:8080', '127.0.0.1:9095:9095', '127.0.0.1:9098:9098']
  peer2:
    <<: *peer
    environment: {<<: *settings, UNDERLAY_NAME: peer2}
    volumes: ['peer2:/var/lib/underlay', 'secrets:/run/secrets:ro']
    ports: ['127.0.0.1:8180:8080', '127.0.0.1:9195:9095', '127.0.0.1:9198:9098']
  peer3:
    <<: *peer
    environment: {<<: *settings, UNDERLAY_NAME: peer3}
    volumes: ['peer3:/var/lib/underlay', 'secrets:/run/secrets:ro']
    ports: ['127.0.0.1:8280:8080', '127.0.0.1:9295:9095', '127.0.0.1:9298:9098']

volumes: {secrets: {}, peer1: {}, peer2: {}, peer3: {}}
