apiVersion: v2
name: quoll
description: A ZooKeeper-compatible coordination service
type: application
version: 0.12.0
kubeVersion: ">=1.31.0-0" # StatefulSet start ordinals
