# Unit tests of the alerts on queues and deliveries, for "promtool test rules". Samples are one minute apart.
rule_files: [../../../../packaging/monitoring/ringpost.rules.yml]
evaluation_interval: 1m
tests:
  - name: a queue that grows on two nodes fires, and resolves when it stops growing
    interval: 1m
    input_series:
      - series: ringpost_queue_mails{job="ringpost", instance="mx1", node="n1", state="queued"}
        values: 0+20x30 600x20
      - series: ringpost_queue_mails{job="ringpost", instance="mx2", node="n2", state="queued"}
        values: 0+20x30 600x20
    alert_rule_test:
      - { eval_time: 19m, alertname: RingpostQueueGrowing, exp_alerts: [] }
      - eval_time: 20m
        alertname: RingpostQueueGrowing
        exp_alerts:
          - exp_labels: { job: ringpost, severity: warning }
            exp_annotations:
              summary: The outbound queue grew by 600 messages in 15 minutes.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#queuegrowing
      - { eval_time: 40m, alertname: RingpostQueueGrowing, exp_alerts: [] }

  - name: neither held mail nor the sum of two clusters is growth
    interval: 1m
    input_series:
      - series: ringpost_queue_mails{job="ringpost", cluster="a", instance="a1", node="n1", state="queued"}
        values: 0+20x30
      - series: ringpost_queue_mails{job="ringpost", cluster="b", instance="b1", node="n1", state="queued"}
        values: 0+20x30
      - series: ringpost_queue_mails{job="ringpost", cluster="a", instance="a1", node="n1", state="held"}
        values: 0+100x30
    alert_rule_test:
      - { eval_time: 30m, alertname: RingpostQueueGrowing, exp_alerts: [] }

  - name: a long queue that returns with its node has not grown
    interval: 1m
    input_series:
      - series: ringpost_shards{job="ringpost", instance="mx1", node="n1"}
        values: 257x40
      - series: ringpost_shards_led{job="ringpost", instance="mx1", node="n1"}
        values: 129x40
      - series: ringpost_queue_mails{job="ringpost", instance="mx1", node="n1", state="queued"}
        values: 0x40
      - series: ringpost_shards_led{job="ringpost", instance="mx2", node="n2"}
        values: 128 stale _x18 128x20
      - series: ringpost_queue_mails{job="ringpost", instance="mx2", node="n2", state="queued"}
        values: 9000 stale _x18 9000x20
    alert_rule_test:
      - { eval_time: 27m, alertname: RingpostQueueGrowing, exp_alerts: [] }
      - { eval_time: 34m, alertname: RingpostQueueGrowing, exp_alerts: [] }

  - name: an old message keeps firing while its queue moves to another node
    interval: 1m
    input_series:
      - series: ringpost_queue_oldest_seconds{job="ringpost", instance="mx1", node="n1", state="queued"}
        values: 18000x9 stale
      - series: ringpost_queue_oldest_seconds{job="ringpost", instance="mx2", node="n2", state="queued"}
        values: 0x10 18000x4 0x5
      - series: ringpost_queue_oldest_seconds{job="ringpost", instance="mx2", node="n2", state="held"}
        values: 90000x21
    alert_rule_test:
      - { eval_time: 4m, alertname: RingpostQueueOld, exp_alerts: [] }
      - eval_time: 10m
        alertname: RingpostQueueOld
        exp_alerts:
          - exp_labels: { job: ringpost, severity: warning }
            exp_annotations:
              summary: A message has waited 5h 0m 0s for delivery.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#queueold
      - eval_time: 11m
        alertname: RingpostQueueOld
        exp_alerts:
          - exp_labels: { job: ringpost, severity: warning }
            exp_annotations:
              summary: A message has waited 5h 0m 0s for delivery.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#queueold
      - { eval_time: 18m, alertname: RingpostQueueOld, exp_alerts: [] }

  - name: a forgotten hold and an unconfirmed clock fire, and resolve
    interval: 1m
    input_series:
      - series: ringpost_queue_oldest_seconds{job="ringpost", instance="mx1", node="n1", state="held"}
        values: 90000x10 3600x10
      - series: ringpost_clock_jump_seconds{job="ringpost", instance="mx1", node="n1"}
        values: -7200x10 0x10
    alert_rule_test:
      - eval_time: 10m
        alertname: RingpostQueueHeld
        exp_alerts:
          - exp_labels: { job: ringpost, severity: warning }
            exp_annotations:
              summary: A message that was queued 1d 1h 0m 0s ago is still held.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#queueheld
      - eval_time: 10m
        alertname: RingpostClockJump
        exp_alerts:
          - exp_labels: { job: ringpost, instance: mx1, node: n1, severity: warning }
            exp_annotations:
              summary: The time of n1 is not confirmed, so scheduled mail waits.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#clockjump
      - { eval_time: 18m, alertname: RingpostQueueHeld, exp_alerts: [] }
      - { eval_time: 18m, alertname: RingpostClockJump, exp_alerts: [] }

  - name: a message under four hours is not old
    interval: 1m
    input_series:
      - series: ringpost_queue_oldest_seconds{job="ringpost", instance="mx1", node="n1", state="queued"}
        values: 13000+60x20
    alert_rule_test:
      - { eval_time: 20m, alertname: RingpostQueueOld, exp_alerts: [] }

  - name: bounces fire for their own cluster, and resolve
    interval: 1m
    input_series:
      - series: ringpost_outbound_recipients_total{job="ringpost", cluster="a", instance="a1", node="n1", outcome="failed"}
        values: 0+5x30 150x20
      - series: ringpost_outbound_recipients_total{job="ringpost", cluster="a", instance="a2", node="n2", outcome="expired"}
        values: 0+5x30 150x20
      - series: ringpost_outbound_recipients_total{job="ringpost", cluster="a", instance="a1", node="n1", outcome="delivered"}
        values: 0+30x50
      - series: ringpost_outbound_recipients_total{job="ringpost", cluster="b", instance="b1", node="n1", outcome="delivered"}
        values: 0+9000x50
      - series: ringpost_outbound_recipients_total{job="ringpost", cluster="b", instance="b1", node="n1", outcome="failed"}
        values: 0x50
    alert_rule_test:
      - { eval_time: 5m, alertname: RingpostBounceRate, exp_alerts: [] }
      - eval_time: 20m
        alertname: RingpostBounceRate
        exp_alerts:
          - exp_labels: { job: ringpost, cluster: a, severity: warning }
            exp_annotations:
              summary: 25% of the outbound recipients bounce.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#bouncerate
      - { eval_time: 50m, alertname: RingpostBounceRate, exp_alerts: [] }

  - name: a few bounces on a quiet server do not fire
    interval: 1m
    input_series:
      - series: ringpost_outbound_recipients_total{job="ringpost", instance="mx1", node="n1", outcome="failed"}
        values: 0+2x30
      - series: ringpost_outbound_recipients_total{job="ringpost", instance="mx1", node="n1", outcome="delivered"}
        values: 0x30
    alert_rule_test:
      - { eval_time: 30m, alertname: RingpostBounceRate, exp_alerts: [] }

  - name: the restart of one node does not turn the old failures of another into new ones
    interval: 1m
    input_series:
      - series: ringpost_outbound_recipients_total{job="ringpost", instance="mx1", node="n1", outcome="failed"}
        values: 5000x30
      - series: ringpost_outbound_recipients_total{job="ringpost", instance="mx2", node="n2", outcome="failed"}
        values: 70x9 0x20
      - series: ringpost_outbound_recipients_total{job="ringpost", instance="mx2", node="n2", outcome="delivered"}
        values: 900+10x9 0+10x20
      - series: ringpost_request_errors_total{job="ringpost", instance="mx1", node="n1", protocol="smtp"}
        values: 5000x30
      - series: ringpost_request_errors_total{job="ringpost", instance="mx2", node="n2", protocol="smtp"}
        values: 70x9 0x20
      - series: ringpost_requests_total{job="ringpost", instance="mx2", node="n2", protocol="smtp"}
        values: 900+20x9 0+20x20
    alert_rule_test:
      - { eval_time: 20m, alertname: RingpostBounceRate, exp_alerts: [] }
      - { eval_time: 20m, alertname: RingpostErrorRate, exp_alerts: [] }

  - name: bounces keep firing across a restart
    interval: 1m
    input_series:
      - series: ringpost_outbound_recipients_total{job="ringpost", instance="mx1", node="n1", outcome="failed"}
        values: 0+10x19 10+10x10
      - series: ringpost_outbound_recipients_total{job="ringpost", instance="mx1", node="n1", outcome="delivered"}
        values: 0+10x19 10+10x10
    alert_rule_test:
      - eval_time: 25m
        alertname: RingpostBounceRate
        exp_alerts:
          - exp_labels: { job: ringpost, severity: warning }
            exp_annotations:
              summary: 50% of the outbound recipients bounce.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#bouncerate

  - name: temporary failures and internal errors add up
    interval: 1m
    input_series:
      - series: ringpost_requests_total{job="ringpost", instance="mx1", node="n1", protocol="smtp"}
        values: 0+100x50
      - series: ringpost_request_errors_total{job="ringpost", instance="mx1", node="n1", protocol="smtp"}
        values: 0+4x30 120x20
      - series: ringpost_bugs_total{job="ringpost", instance="mx1", node="n1", where="turn"}
        values: 0+4x30 120x20
    alert_rule_test:
      - eval_time: 20m
        alertname: RingpostErrorRate
        exp_alerts:
          - exp_labels: { job: ringpost, severity: warning }
            exp_annotations:
              summary: 8% of the requests fail because of this server.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#errorrate
      - { eval_time: 50m, alertname: RingpostErrorRate, exp_alerts: [] }

  - name: the error rate needs enough requests, but no internal error
    interval: 1m
    input_series:
      - series: ringpost_requests_total{job="ringpost", cluster="a", instance="a1", node="n1", protocol="smtp"}
        values: 0+100x20
      - series: ringpost_request_errors_total{job="ringpost", cluster="a", instance="a1", node="n1", protocol="smtp"}
        values: 0+10x20
      - series: ringpost_requests_total{job="ringpost", cluster="b", instance="b1", node="n1", protocol="smtp"}
        values: 0+5x20
      - series: ringpost_request_errors_total{job="ringpost", cluster="b", instance="b1", node="n1", protocol="smtp"}
        values: 0+5x20
    alert_rule_test:
      - eval_time: 20m
        alertname: RingpostErrorRate
        exp_alerts:
          - exp_labels: { job: ringpost, cluster: a, severity: warning }
            exp_annotations:
              summary: 10% of the requests fail because of this server.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#errorrate

  - name: dead letters fire until they are gone
    interval: 1m
    input_series:
      - series: ringpost_dead_letters_stored{job="ringpost", instance="mx1", node="n1"}
        values: 2x90 0x5
      - series: ringpost_dead_letters_stored{job="ringpost", instance="mx2", node="n2"}
        values: 1x90 0x5
    alert_rule_test:
      - { eval_time: 4m, alertname: RingpostDeadLetters, exp_alerts: [] }
      - eval_time: 90m
        alertname: RingpostDeadLetters
        exp_alerts:
          - exp_labels: { job: ringpost, severity: warning }
            exp_annotations:
              summary: "Dead letters that wait for a retry: 3."
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#deadletters
      - { eval_time: 93m, alertname: RingpostDeadLetters, exp_alerts: [] }

  - name: a delivery in doubt fires while it waits, and also when it was dropped
    interval: 1m
    input_series:
      - series: ringpost_queue_mails{job="ringpost", cluster="a", instance="a1", node="n1", state="inDoubt"}
        values: 0 1x9 0x20
      - series: ringpost_in_doubt_total{job="ringpost", cluster="b", instance="b1", node="n1"}
        values: 0 1x29
      - series: ringpost_in_doubt_total{job="ringpost", cluster="c", instance="c1", node="n1"}
        values: 7x3 0x26
    alert_rule_test:
      - eval_time: 8m
        alertname: RingpostInDoubt
        exp_alerts:
          - exp_labels: { job: ringpost, cluster: a, severity: warning }
            exp_annotations:
              summary: The result of an outbound delivery is unknown.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#indoubt
          - exp_labels: { job: ringpost, cluster: b, severity: warning }
            exp_annotations:
              summary: The result of an outbound delivery is unknown.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#indoubt
      - { eval_time: 20m, alertname: RingpostInDoubt, exp_alerts: [] }

  - name: a sender is paused for its bounces, and an operator's pause raises no alert
    interval: 1m
    input_series:
      - series: ringpost_senders_paused{job="ringpost", instance="mx1", node="n1", cause="bounceRate"}
        values: 1x9 0x10
      - series: ringpost_senders_paused{job="ringpost", instance="mx1", node="n1", cause="operator"}
        values: 1x20
    alert_rule_test:
      - eval_time: 6m
        alertname: RingpostSenderPaused
        exp_alerts:
          - exp_labels: { job: ringpost, severity: warning }
            exp_annotations:
              summary: A sender is paused because of its bounce or complaint rate.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#senderpaused
      - { eval_time: 15m, alertname: RingpostSenderPaused, exp_alerts: [] }

  - name: a webhook is an hour behind or drops events, and a shorter delay raises no alert
    interval: 1m
    input_series:
      - series: ringpost_webhook_delay_seconds{job="ringpost", cluster="a", instance="mx1", node="n1"}
        values: 3700x9 0x15
      - series: ringpost_webhook_events_dropped_total{job="ringpost", cluster="b", instance="mx2", node="n1"}
        values: 0 3x24
      - series: ringpost_webhook_delay_seconds{job="ringpost", cluster="c", instance="mx3", node="n1"}
        values: 2000x25
      - series: ringpost_webhook_delay_seconds{job="ringpost", cluster="c", instance="mx4", node="n2"}
        values: 2000x25
    alert_rule_test:
      - eval_time: 8m
        alertname: RingpostWebhookBacklog
        exp_alerts:
          - exp_labels: { job: ringpost, cluster: a, severity: warning }
            exp_annotations:
              summary: The receiver of a webhook is far behind, or events were dropped.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#webhookbacklog
          - exp_labels: { job: ringpost, cluster: b, severity: warning }
            exp_annotations:
              summary: The receiver of a webhook is far behind, or events were dropped.
              runbook_url: file:///usr/share/doc/ringpost/docs/troubleshooting.md#webhookbacklog
      - { eval_time: 20m, alertname: RingpostWebhookBacklog, exp_alerts: [] }
