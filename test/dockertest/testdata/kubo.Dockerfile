# The stock kubo, with the user and the directory of its image.
FROM underlay
USER root
COPY ipfs /usr/local/bin/ipfs
RUN install -d -o 1000 -g 100 /data/ipfs
USER 1000:100
ENV HOME=/data/ipfs IPFS_PATH=/data/ipfs IPFS_TELEMETRY=off
HEALTHCHECK --interval=1s --start-period=2m CMD curl -fsS -X POST 127.0.0.1:5001/api/v0/id
ENTRYPOINT ["sh", "-ec"]
CMD ["ipfs init --profile test; ipfs config Addresses.API /ip4/0.0.0.0/tcp/5001; exec ipfs daemon"]
