# Prometheus alert rules for hubs and hospitals. Name this file in rule_files, and call the scrape job "fedactors".
# critical: wake somebody. warning: act on the next working day. See docs/deploy/monitoring.md, "Alerts".
# After a change, run: promtool test rules alerts.test.yml
groups:
  - name: fedactors-nodes
    rules:
      - alert: FedActorsNodeDown
        expr: up{job="fedactors"} == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is not responding. Read the node's log, and start the node again."
      - alert: FedActorsNodeUnwatched
        expr: absent(up{job="fedactors"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus watches no node. Call the scrape job 'fedactors', or change its name in these rules."
      - alert: FedActorsNodeNotReady
        expr: fedactors_ready == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }} cannot do its work. Look up the numbers from /readyz in docs/reference/errors.md, or run
            'fedactors doctor'. Restart the node only if the reason says so.
      # A node that returns within five minutes each time never counts as down.
      - alert: FedActorsNodeRestartsRepeatedly
        expr: changes(fedactors_process_start_time_seconds[30m]) >= 3
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }} has restarted {{ $value }} times in 30 minutes. Read the last lines of its log before
            each restart. At a hub, also run 'fedactors cluster show'.
      # 'fedactors doctor' warns at 2 GiB too. Below 200 MiB, the node is not ready.
      - alert: FedActorsDiskLow
        expr: fedactors_disk_free_bytes < 2 * 1024 ^ 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has only {{ $value | humanize1024 }}B free. Enlarge the disk, or delete other files.
            Delete nothing in the node's data folder.
      # The node's certificate expires at the same moment.
      - alert: FedActorsMembersFileExpiresSoon
        expr: fedactors_members_expiry_timestamp_seconds - time() < 30 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: >-
            The members file of {{ $labels.instance }} expires within 30 days, and all releases stop then. The office
            runs 'fedactors office admit', and the hub's operator runs 'fedactors members push'.

  - name: fedactors-hub
    rules:
      - alert: FedActorsNoHospitalConnected
        expr: max without (hospital) (fedactors_hospital_connected) == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "No hospital reaches {{ $labels.instance }}. Check the hub's firewall, its DNS name and its clock."
      - alert: FedActorsHospitalAway
        expr: fedactors_hospital_connected == 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.hospital }} is not connected to the hub. Ask its operator to run 'fedactors doctor'."
      # A job that waits for data officers counts too. So nobody is woken for it.
      - alert: FedActorsJobStuck
        expr: fedactors_waiting_longest_seconds{kind="job"} > 2 * 3600
        labels: { severity: warning }
        annotations:
          summary: "A job has committed no aggregation for two hours. Run 'fedactors job list' and 'fedactors rounds explain'."
      - alert: FedActorsRoundsFail
        expr: >-
          increase(fedactors_rounds_total{result="failed"}[30m]) >= 3
          unless ignoring (result) increase(fedactors_rounds_total{result="committed"}[30m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "All rounds of the last 30 minutes have failed. Run 'fedactors rounds explain --last'."

  - name: fedactors-hospital
    rules:
      - alert: FedActorsHubSilent
        expr: time() - fedactors_hub_contact_timestamp_seconds > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} does not hear the hub, and keeps trying. Run 'fedactors doctor'. If your network and
            proxy work, call the hub's operator.
      - alert: FedActorsPrivacyLedgerWentBack
        expr: fedactors_privacy_epsilon_spent < max_over_time(fedactors_privacy_epsilon_spent[1d])
        labels: { severity: critical }
        annotations:
          summary: >-
            The spent epsilon of {{ $labels.instance }} has fallen, so its ledger may be an old copy. Stop the node,
            tell the data officer, and follow docs/deploy/backup.md.
      - alert: FedActorsPrivacyBudgetLow
        expr: fedactors_privacy_epsilon_spent > 0.9 * fedactors_privacy_epsilon_limit
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has spent 90 % of its privacy budget. Tell the data officer."
      - alert: FedActorsIncident
        expr: fedactors_waiting{kind="incident"} > 0
        labels: { severity: warning }
        annotations:
          summary: >-
            An incident has stopped jobs with differential privacy at {{ $labels.instance }}. The data officer runs
            'fedactors incidents list'.
      - alert: FedActorsApprovalWaits
        expr: fedactors_waiting_longest_seconds{kind=~"study-approval|job-approval"} > 3 * 86400
        labels: { severity: warning }
        annotations:
          summary: "A {{ $labels.kind }} has waited for three days. Ask the data officer to open the console."
