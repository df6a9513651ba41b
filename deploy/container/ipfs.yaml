# Three peers behind a load balancer named ipfs, with the ports of kubo: 5001 for the API and 8080
# for the gateway. An application includes this file in the place of its kubo service; see
# docs/operate/from-kubo-container.md.
#
# The API needs no token, so every container in the network controls the cluster. No port is
# published on the host.
x-ipfs-peer: &peer
  image: underlay
  pull_policy: never
  depends_on: {ipfs-secret: {condition: service_completed_successfully}}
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
    UNDERLAY_CLUSTER_PEERS: ipfs-peer1:9096,ipfs-peer2:9096,ipfs-peer3:9096
    UNDERLAY_API_LISTEN: 0.0.0.0:9095
    UNDERLAY_API_TRUST_NETWORK: 'true'
    UNDERLAY_DRAIN_DELAY: 3s # the balancer needs two seconds to notice a stop
    UNDERLAY_SHUTDOWN_TIMEOUT: 30s
    # If the application still sets kubo's variables, the peers warn. With a swarm key, a new peer
    # refuses to join the public network.
    IPFS_PROFILE:
    IPFS_SWARM_KEY:
    IPFS_SWARM_KEY_FILE:

services:
  ipfs:
    image: haproxy:3.2-alpine
    depends_on:
      ipfs-peer1: {condition: service_started}
      ipfs-peer2: {condition: service_started}
      ipfs-peer3: {condition: service_started}
    restart: unless-stopped
    volumes: ['./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro']
    expose: [5001, 8080]
    healthcheck: # passes while a peer is ready
      test: [CMD, wget, -q, -O, /dev/null, 'http://127.0.0.1:5001/readyz']
      interval: 5s
      timeout: 5s
      start_period: 2m
  # Generates the cluster's secret once.
  ipfs-secret:
    image: underlay
    pull_policy: never # builds only a missing image, because a new one restarts all peers at once
    build: {context: ../.., dockerfile: deploy/container/Dockerfile}
    user: root
    volumes: ['ipfs-secret:/run/secrets']
    healthcheck: {disable: true}
    entrypoint:
      - sh
      - -ec
      - |
        umask 077
        cd /run/secrets
        [ -s secret ] || od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >secret
        chown underlay: secret
  ipfs-peer1:
    <<: *peer
    environment: {<<: *settings, UNDERLAY_NAME: ipfs-peer1}
    volumes: ['ipfs-peer1:/var/lib/underlay', 'ipfs-secret:/run/secrets:ro']
  ipfs-peer2:
    <<: *peer
    environment: {<<: *settings, UNDERLAY_NAME: ipfs-peer2}
    volumes: ['ipfs-peer2:/var/lib/underlay', 'ipfs-secret:/run/secrets:ro']
  ipfs-peer3:
    <<: *peer
    environment: {<<: *settings, UNDERLAY_NAME: ipfs-peer3}
    volumes: ['ipfs-peer3:/var/lib/underlay', 'ipfs-secret:/run/secrets:ro']

volumes: {ipfs-secret: {}, ipfs-peer1: {}, ipfs-peer2: {}, ipfs-peer3: {}}
