apiVersion: v2
name: syncpay
description: A replicated ledger of payments
type: application
version: 0.2.0
appVersion: "1.6.0"
kubeVersion: ">=1.25.0-0"
