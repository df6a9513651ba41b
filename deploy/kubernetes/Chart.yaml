apiVersion: v2
name: underlay
description: Several IPFS peers in consensus that behave like one node, with a gateway and S3
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: '>=1.28.0-0'
home: https://github.com/underlay/underlay
