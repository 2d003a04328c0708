apiVersion: v2
name: photon-quasar
description: One validator of a photon-quasar network
type: application
version: 0.14.0
# The signer runs as a sidecar container.
kubeVersion: '>=1.29.0-0'
