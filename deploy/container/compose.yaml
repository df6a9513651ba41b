# Three peers on one host. Create the secrets in this directory once:
#   chmod 700 . && openssl rand -hex 32 > secret && openssl rand -hex 32 > admin-token
# The files must be readable by the user in the containers, so the directory keeps others out. Then run:
#   docker compose up
x-peer: &peer
  image: underlay
  build: {context: ../.., dockerfile: deploy/container/Dockerfile}
  restart: on-failure
  stop_grace_period: 90s
  mem_limit: 4g
  secrets: [secret, admin-token]
  environment: &settings
    UNDERLAY_CLUSTER_SECRET_FILE: /run/secrets/secret
    UNDERLAY_CLUSTER_PEERS: peer1:9096,peer2:9096,peer3:9096
    UNDERLAY_API_LISTEN: 0.0.0.0:9095
    UNDERLAY_S3_LISTEN: 0.0.0.0:9098
    UNDERLAY_API_ADMIN_TOKEN_FILE: /run/secrets/admin-token
    UNDERLAY_SHUTDOWN_TIMEOUT: 30s

services:
  peer1:
    <<: *peer
    environment: {<<: *settings, UNDERLAY_NAME: peer1}
    volumes: ['peer1:/var/lib/underlay']
    ports: ['127.0.0.1:8080:8080', '127.0.0.1:9095:9095', '127.0.0.1:9098:9098']
  peer2:
    <<: *peer
    environment: {<<: *settings, UNDERLAY_NAME: peer2}
    volumes: ['peer2:/var/lib/underlay']
    ports: ['127.0.0.1:8180:8080', '127.0.0.1:9195:9095', '127.0.0.1:9198:9098']
  peer3:
    <<: *peer
    environment: {<<: *settings, UNDERLAY_NAME: peer3}
    volumes: ['peer3:/var/lib/underlay']
    ports: ['127.0.0.1:8280:8080', '127.0.0.1:9295:9095', '127.0.0.1:9298:9098']

volumes: {peer1: {}, peer2: {}, peer3: {}}

secrets:
  secret: {file: ./secret}
  admin-token: {file: ./admin-token}
