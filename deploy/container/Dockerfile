# Run this in the root of the repository:
#   docker build -f deploy/container/Dockerfile -t underlay .
FROM golang:1.27.5-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o /underlay ./cmd/underlay

FROM debian:bookworm-slim
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates curl \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --system --uid 999 --user-group --home-dir /var/lib/underlay --create-home underlay
COPY --from=build /underlay /usr/bin/underlay
# Kubernetes accepts only a number as proof that the user is not root.
USER 999:999
# The published port decides who can reach the gateway.
ENV HOME=/var/lib/underlay UNDERLAY_DATA_DIR=/var/lib/underlay UNDERLAY_GATEWAY_LISTEN=0.0.0.0:8080
# Tells the commands that this machine's address is of no use to clients.
ENV container=oci
VOLUME /var/lib/underlay
EXPOSE 4001 4001/udp 8080 9095 9096
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --retries=2 CMD ["curl", "-fsS", "-o", "/dev/null", "http://127.0.0.1:8080/healthz"]
ENTRYPOINT ["/usr/bin/underlay"]
CMD ["daemon"]
