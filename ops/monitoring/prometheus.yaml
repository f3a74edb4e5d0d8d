# Scrapes five nodes. Merge it into /etc/prometheus/prometheus.yml; see ops/guide/monitoring.md.

global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yaml

scrape_configs:
  # The alerts expect this name.
  - job_name: holdfast
    static_configs:
      - targets: ["node1:9101", "node2:9101", "node3:9101", "node4:9101", "node5:9101"]
