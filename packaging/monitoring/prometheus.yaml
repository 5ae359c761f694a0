# Add these two entries to the configuration of your Prometheus.
rule_files: [alerts.yaml]
scrape_configs:
  # The rules and the dashboard need one job for each cluster, with "quorate" in its name.
  - job_name: quorate
    scrape_interval: 15s
    static_configs: # the --listen-metrics-urls of all nodes
      - targets: ["10.0.0.1:2381", "10.0.0.2:2381", "10.0.0.3:2381"]
    # In Kubernetes, instead:
    # kubernetes_sd_configs: [{ role: pod, selectors: [{ role: pod, label: app.kubernetes.io/name=quorate }] }]
    # relabel_configs:
    #   - { source_labels: [__meta_kubernetes_pod_container_port_name], regex: metrics, action: keep }
    #   - { source_labels: [__meta_kubernetes_pod_name], target_label: instance }
