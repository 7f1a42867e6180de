apiVersion: v2
name: syncpay
description: A replicated ledger of payments
type: application
version: 0.2.0
appVersion: "2.0.0"
kubeVersion: ">=1.25.0-0"
