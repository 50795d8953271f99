# The tests that span more than a day, evaluated seldom so that they are quick. Run with: promtool test rules alerts_daily_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 30m
tests:
  - name: a quiet night raises no alert, but a morning without traffic does
    interval: 5m
    input_series:
      # Nothing for an hour, then 20 payments a minute for an hour, then nothing.
      - {series: 'netbank_payments_accepted_total{instance="a"}', values: 0x12 100+100x11 1200x290}
      - {series: 'netbank_payments_turned_away_total{instance="a"}', values: 0x315}
    alert_rule_test:
      - {alertname: NetbankNoTraffic, eval_time: 90m}
      - {alertname: NetbankNoTraffic, eval_time: 24h30m}
      - alertname: NetbankNoTraffic
        eval_time: 26h
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: No payments arrive, although some are expected
              action: Check the balancer, then DNS, the firewall and the certificates, and ask the partners

  - name: a rehearsal is not missed on the next day, but the traffic after it is
    interval: 5m
    input_series:
      # A rehearsal for an hour, then real payments for an hour, then nothing.
      - {series: 'netbank_payments_accepted_total{instance="a"}', values: 0+100x24 2400x290}
      - {series: 'netbank_partner_payments_accepted_total{instance="a",partner="999999998"}', values: 0+100x12 1200x302}
      - {series: 'netbank_payments_turned_away_total{instance="a"}', values: 0x315}
    alert_rule_test:
      - {alertname: NetbankNoTraffic, eval_time: 25h}
      - alertname: NetbankNoTraffic
        eval_time: 26h
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: No payments arrive, although some are expected
              action: Check the balancer, then DNS, the firewall and the certificates, and ask the partners

  - name: nor is a first rehearsal that was over before its partner's series began
    interval: 5m
    input_series:
      # All of it between two scrapes, then real payments for an hour, then nothing.
      - {series: 'netbank_payments_accepted_total{instance="a"}', values: 0x10 600 600+100x12 1800x290}
      - {series: 'netbank_partner_payments_accepted_total{instance="a",partner="999999998"}', values: _x11 600x304}
      - {series: 'netbank_payments_turned_away_total{instance="a"}', values: 0x315}
    alert_rule_test:
      - {alertname: NetbankNoTraffic, eval_time: 25h30m}
      - alertname: NetbankNoTraffic
        eval_time: 26h
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: No payments arrive, although some are expected
              action: Check the balancer, then DNS, the firewall and the certificates, and ask the partners

  - name: the newest backup that any coordinator knows of counts
    interval: 5m
    input_series:
      # One backup after an hour, and the next after 29 hours. Coordinator b is cut off.
      - {series: 'netbank_backup_last_timestamp_seconds{instance="a"}', values: 0x11 3600x335 104400x2}
      - {series: 'netbank_backup_last_timestamp_seconds{instance="b"}', values: 0x350}
    alert_rule_test:
      - {alertname: NetbankBackupOld, eval_time: 28h}
      - alertname: NetbankBackupOld
        eval_time: 28h30m
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations:
              summary: No backup has been made for more than a day
              action: 'Make one now, and check the job that should have: netbank backup --out FILE'
      - {alertname: NetbankBackupOld, eval_time: 29h}
