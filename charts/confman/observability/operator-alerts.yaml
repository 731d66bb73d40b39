# Alert rules for operator and admission: what people ask for in Kubernetes, and the certificates of the nodes, depend on both.
groups:
  - name: confman-operator
    rules:
      - alert: ConfmanNoOperatorLeads
        expr: absent(confman_operator_leads == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No operator leads. Nothing that people ask for in Kubernetes reaches a cluster, and certificates of nodes end within a day.
          description: docs/operations/monitoring.md#confmannooperatorleads says what to do.
      - alert: ConfmanAdmissionNotEnforced
        expr: confman_operator_guarded == 0 and confman_operator_leads == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Policies or webhook are not as installed, so nothing is relayed. The condition AdmissionEnforced of a ConfmanCluster names them.
          description: docs/operations/monitoring.md#confmanadmissionnotenforced says what to do.
      - alert: ConfmanAdmissionAway
        expr: absent(up{pod=~"confman-admission-.*"} == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No pod of confman-admission answers. Nobody can ask or review through Kubernetes.
          description: docs/operations/monitoring.md#confmanadmissionaway says what to do.
      - alert: ConfmanReconcilesFail
        expr: sum by (kind) (rate(confman_operator_reconciles_total{result="Failed"}[15m])) > 0.5 * sum by (kind) (rate(confman_operator_reconciles_total[15m]))
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: More than half of the reconciles of a kind fail. The log of the leading operator says why.
          description: docs/operations/monitoring.md#confmanreconcilesfail says what to do.
      - alert: ConfmanObjectsStalled
        expr: sum by (kind) (confman_operator_objects{state="Stalled"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Some {{ $labels.kind }} objects go no further unless somebody changes something. Their conditions say what.
          description: docs/operations/monitoring.md#confmanobjectsstalled says what to do.
      - alert: ConfmanAdmissionCertificateEnds
        expr: min(confman_admission_certificate_end_timestamp_seconds) - time() < 30 * 86400
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: The certificate of admission ends within a month, and it cannot renew it. After that nobody can ask or review through Kubernetes.
          description: docs/operations/monitoring.md#confmanadmissioncertificateends says what to do.
      - alert: ConfmanStampKeyEnds
        expr: min(confman_admission_stamp_key_end_timestamp_seconds) - time() < 14 * 86400
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: The last stamp key ends within two weeks, and admission makes no other one. After that nobody can ask or review through Kubernetes.
          description: docs/operations/monitoring.md#confmanstampkeyends says what to do.
