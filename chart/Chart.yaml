# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: leat
description: Runs one job of Leat, an exactly-once stream processor for Apache Kafka.
type: application
version: 1.0.0
kubeVersion: ">= 1.27.0-0"
