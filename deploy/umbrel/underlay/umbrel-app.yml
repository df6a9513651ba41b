manifestVersion: 1
id: underlay
category: files
name: underlay
version: "0.9.0"
tagline: Share files and websites over IPFS
description: >-
  An IPFS node with a web console. Publish a file or a folder, and get a link that stays the same
  for all its versions. The gateway is on port 8480. IPFS clients and pinning clients use the port
  of the console, with the app's password as their token.
releaseNotes: ""
developer: The underlay authors
website: https://github.com/underlay/underlay
repo: https://github.com/underlay/underlay
support: https://github.com/underlay/underlay/issues
submitter: The underlay authors
submission: ""
dependencies: []
gallery: []
port: 9495
path: /ui/
defaultUsername: ""
deterministicPassword: true
