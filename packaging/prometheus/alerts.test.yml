# Each alert fires for its trouble, and none fires for a healthy node. Run: promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: healthy nodes
    interval: 1m
    input_series:
      - { series: 'up{job="fedactors"}', values: 1 0 0 1x90 }
      - { series: 'fedactors_ready', values: 0x5 1x90 }
      - { series: 'fedactors_process_start_time_seconds', values: 0x9 600x4 900x75 }
      - { series: 'fedactors_disk_free_bytes', values: 3000000000x90 }
      - { series: 'fedactors_members_expiry_timestamp_seconds', values: 3000000x90 }
      - { series: 'fedactors_hospital_connected{hospital="berlin"}', values: 1x90 }
      - { series: 'fedactors_waiting{kind="incident"}', values: 0x90 }
      - { series: 'fedactors_waiting{kind="study-approval"}', values: 1x90 }
      - { series: 'fedactors_waiting_longest_seconds{kind="study-approval"}', values: 86400+60x90 }
      - { series: 'fedactors_waiting_longest_seconds{kind="job"}', values: 0+60x90 }
      - { series: 'fedactors_rounds_total{result="failed"}', values: 0+1x90 }
      - { series: 'fedactors_rounds_total{result="committed"}', values: 0+1x90 }
      - { series: 'fedactors_hub_contact_timestamp_seconds', values: 0+60x90 }
      - { series: 'fedactors_privacy_epsilon_spent', values: 1x40 2x50 }
      - { series: 'fedactors_privacy_epsilon_limit', values: 10x90 }
    promql_expr_test:
      - { expr: 'max_over_time(ALERTS{alertstate="firing"}[80m])', eval_time: 80m, exp_samples: [] }

  - name: nodes in trouble
    interval: 1m
    input_series:
      - { series: 'up{job="fedactors", instance="hub:7076"}', values: 0x90 }
      - { series: 'fedactors_ready', values: 0x90 }
      - { series: 'fedactors_process_start_time_seconds', values: 0x69 stale 4200 4200 stale 4400 stale 4500x14 }
      - { series: 'fedactors_disk_free_bytes{instance="hub:7076"}', values: 1073741824x90 }
      - { series: 'fedactors_members_expiry_timestamp_seconds', values: 2000000x90 }
      - { series: 'fedactors_hospital_connected{hospital="berlin"}', values: 0x90 }
      - { series: 'fedactors_waiting{kind="incident"}', values: 1x90 }
      - { series: 'fedactors_waiting_longest_seconds{kind="study-approval"}', values: 300000+60x90 }
      - { series: 'fedactors_waiting_longest_seconds{kind="job"}', values: 7200+60x90 }
      - { series: 'fedactors_rounds_total{result="failed"}', values: 0+1x90 }
      - { series: 'fedactors_rounds_total{result="committed"}', values: 5x90 }
      - { series: 'fedactors_hub_contact_timestamp_seconds', values: 0x90 }
      - { series: 'fedactors_privacy_epsilon_spent', values: 10x40 9.5x50 }
      - { series: 'fedactors_privacy_epsilon_limit', values: 10x90 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - { labels: '{alertname="FedActorsNodeDown"}', value: 1 }
          - { labels: '{alertname="FedActorsNodeNotReady"}', value: 1 }
          - { labels: '{alertname="FedActorsNodeRestartsRepeatedly"}', value: 1 }
          - { labels: '{alertname="FedActorsDiskLow"}', value: 1 }
          - { labels: '{alertname="FedActorsMembersFileExpiresSoon"}', value: 1 }
          - { labels: '{alertname="FedActorsNoHospitalConnected"}', value: 1 }
          - { labels: '{alertname="FedActorsHospitalAway"}', value: 1 }
          - { labels: '{alertname="FedActorsJobStuck"}', value: 1 }
          - { labels: '{alertname="FedActorsRoundsFail"}', value: 1 }
          - { labels: '{alertname="FedActorsHubSilent"}', value: 1 }
          - { labels: '{alertname="FedActorsPrivacyLedgerWentBack"}', value: 1 }
          - { labels: '{alertname="FedActorsPrivacyBudgetLow"}', value: 1 }
          - { labels: '{alertname="FedActorsIncident"}', value: 1 }
          - { labels: '{alertname="FedActorsApprovalWaits"}', value: 1 }
    alert_rule_test:
      - alertname: FedActorsDiskLow
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, instance: "hub:7076" }
            exp_annotations:
              summary: >-
                hub:7076 has only 1GiB free. Enlarge the disk, or delete other files. Delete nothing in the node's data
                folder.

  - name: a scrape job with another name
    interval: 1m
    input_series:
      - { series: 'up{job="other"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="FedActorsNodeUnwatched"}', value: 1 }
