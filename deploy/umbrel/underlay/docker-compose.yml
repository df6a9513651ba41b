# One peer on Umbrel, which completes app_proxy and sets the APP_ variables.
services:
  app_proxy:
    environment:
      APP_HOST: underlay_peer_1
      APP_PORT: 9095
      PROXY_AUTH_ADD: "false" # the peer checks credentials itself, and API clients have no session of Umbrel

  peer:
    image: ghcr.io/underlay/underlay:0.9.0
    user: "1000:1000"
    restart: on-failure
    stop_grace_period: 1m
    environment:
      UNDERLAY_NAME: umbrel
      UNDERLAY_API_LISTEN: 0.0.0.0:9095
      UNDERLAY_API_ADMIN_TOKEN: ${APP_PASSWORD}
      # The same port inside and outside, so that the console's links work.
      UNDERLAY_GATEWAY_LISTEN: 0.0.0.0:8480
    volumes: ['${APP_DATA_DIR}/data:/var/lib/underlay']
    ports: ['8480:8480', '4001:4001', '4001:4001/udp']
    healthcheck:
      test: [CMD, curl, -fsS, -o, /dev/null, 'http://127.0.0.1:9095/readyz']
      interval: 30s
      timeout: 5s
      start_period: 2m
