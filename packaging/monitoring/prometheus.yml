# An example of a Prometheus configuration for Ringpost. Merge it into /etc/prometheus/prometheus.yml.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - ringpost.rules.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]

scrape_configs:
  # The rules and the dashboard expect a job name that starts with "ringpost".
  - job_name: ringpost
    # This scrapes https.listen, with a token from https.metricsTokenFile. To scrape http.listen on the same machine instead,
    # remove `scheme` and `authorization`, and use the target 127.0.0.1:8080.
    scheme: https
    authorization:
      credentials_file: /etc/prometheus/ringpost-token
    # To discover the nodes instead, use http_sd_configs with https://NODE/metrics/targets. See docs/operate/discovery.md.
    static_configs:
      # List every node except a witness, and no load balancer. Add an entry with another label for each further cluster.
      - targets: [mx1.example.org, mx2.example.org, mx3.example.org]
        labels:
          cluster: main
