# An application that publishes a new page under its IPNS name every second. /tmp/name has the last
# response.
FROM underlay
HEALTHCHECK --interval=1s --start-period=2m CMD grep -q Name /tmp/name
STOPSIGNAL SIGKILL
ENTRYPOINT while sleep 1; do \
    cid=$(date | curl -fsS -F file=@- 'ipfs:5001/api/v0/add?pin=false' | grep -o 'Qm\w*' | head -1) \
    && curl -fsS -X POST -o /tmp/next "ipfs:5001/api/v0/name/publish?allow-offline=true&arg=$cid" \
    && mv /tmp/next /tmp/name; done
