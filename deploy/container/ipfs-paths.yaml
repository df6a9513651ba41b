# The two paths of ipfs.yaml, as seen from an application that has this repository in its folder
# underlay. With this file, the application's folder can be the project_directory of its include.
# Its own relative paths would otherwise start at deploy/container.
services:
  ipfs:
    volumes: ['./underlay/deploy/container/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro']
  ipfs-secret:
    build: {context: ./underlay}
