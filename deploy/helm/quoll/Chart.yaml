apiVersion: v2
name: quoll
description: A coordination service that every ZooKeeper client can use unchanged
type: application
version: 0.12.0
appVersion: 0.12.0
kubeVersion: ">=1.25.0-0"
