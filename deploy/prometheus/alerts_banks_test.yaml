# Several banks in one Prometheus. Run with: promtool test rules alerts_banks_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy bank in a job of its own silences nothing
    interval: 1m
    input_series:
      - {series: 'netbank_journal_leading{job="netbank",instance="a"}', values: 0x9}
      - {series: 'netbank_verdict{job="netbank",instance="a",level="failing"}', values: 1x9}
      - {series: 'netbank_verdict_cause{job="netbank",instance="a",cause="no-quorum"}', values: 1x9}
      - {series: 'netbank_payments_ended_total{job="netbank",instance="a",group="settled"}', values: 0+50x9}
      - {series: 'netbank_payments_ended_total{job="netbank",instance="a",group="technical"}', values: 0+50x9}
      - {series: 'netbank_journal_leading{job="staging",instance="a"}', values: 1x9}
      - {series: 'netbank_payments_ended_total{job="staging",instance="a",group="settled"}', values: 0+5000x9}
    alert_rule_test:
      - alertname: NetbankNoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, job: netbank}
            exp_annotations: &no-leader
              summary: There is no leader, so payments are refused
              action: Check the disks, clocks and logs of the coordinators. A majority must run
      - alertname: NetbankPaymentsFailing
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, cause: no-quorum, job: netbank}
            exp_annotations: &failing
              summary: 'Most payments do not get through: no-quorum'
              action: netbank status says why, what to do, and what would not help
      - alertname: NetbankSuccessRatioLow
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: page, job: netbank}
            exp_annotations: &ratio
              summary: Only 50% of the payments that depend on the bank are settled
              action: netbank status says why. The dashboard shows which channels and partners are affected

  - name: a healthy bank in the same job, whose pods have the same names, silences nothing
    interval: 1m
    input_series:
      - {series: 'netbank_journal_leading{job="netbank",bank="real",instance="a"}', values: 0x9}
      - {series: 'netbank_verdict{job="netbank",bank="real",instance="a",level="failing"}', values: 1x9}
      - {series: 'netbank_verdict_cause{job="netbank",bank="real",instance="a",cause="no-quorum"}', values: 1x9}
      - {series: 'netbank_payments_ended_total{job="netbank",bank="real",instance="a",group="settled"}', values: 0+50x9}
      - {series: 'netbank_payments_ended_total{job="netbank",bank="real",instance="a",group="technical"}', values: 0+50x9}
      - {series: 'netbank_journal_leading{job="netbank",bank="staging",instance="a"}', values: 1x9}
      - {series: 'netbank_payments_ended_total{job="netbank",bank="staging",instance="a",group="settled"}', values: 0+5000x9}
    alert_rule_test:
      - alertname: NetbankNoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, job: netbank, bank: real}
            exp_annotations: *no-leader
      - alertname: NetbankPaymentsFailing
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, cause: no-quorum, job: netbank, bank: real}
            exp_annotations: *failing
      - alertname: NetbankSuccessRatioLow
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: page, job: netbank, bank: real}
            exp_annotations: *ratio

  - name: a job of any name pages for as long as its nodes are down, and the jobs of other systems never do
    interval: 1m
    input_series:
      - {series: 'up{job="real",instance="a"}', values: 1 0x90}
      - {series: 'netbank_journal_leading{job="real",instance="a"}', values: 1 stale}
      - {series: 'netbank_journal_leading{job="netbank",instance="b"}', values: 1x90}
      - {series: 'up{job="netbank-haproxy",instance="c"}', values: 0x90}
      - {series: 'up{job="database",instance="d",role="coordinator"}', values: 0x90}
    alert_rule_test:
      - alertname: NetbankNoLeader
        eval_time: 90m
        exp_alerts:
          - exp_labels: {severity: page, job: real}
            exp_annotations: *no-leader
      - alertname: NetbankNodeDown
        eval_time: 90m
        exp_alerts:
          - exp_labels: {severity: page, job: real, instance: a}
            exp_annotations: {summary: a does not answer, action: 'Start the node again. Payments go on as long as a majority of the coordinators runs: netbank cluster status'}

  - name: a bank that has never answered pages, and one whose targets are gone does for an hour
    interval: 1m
    input_series:
      - {series: 'up{job="netbank-new",instance="a",role="coordinator"}', values: 0x70}
      - {series: 'netbank_journal_leading{job="pods",instance="b"}', values: 1 stale}
      - {series: 'netbank_journal_leading{job="netbank",instance="c"}', values: 1x70}
    alert_rule_test:
      - alertname: NetbankNoLeader
        eval_time: 59m
        exp_alerts:
          - exp_labels: {severity: page, job: netbank-new}
            exp_annotations: *no-leader
          - exp_labels: {severity: page, job: pods}
            exp_annotations: *no-leader
      - alertname: NetbankNoLeader
        eval_time: 62m
        exp_alerts:
          - exp_labels: {severity: page, job: netbank-new}
            exp_annotations: *no-leader

  - name: no bank at all pages
    interval: 1m
    input_series:
      - {series: 'up{job="database",instance="a"}', values: 1x2}
    alert_rule_test:
      - alertname: NetbankNoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: *no-leader

  - name: two banks that nothing tells apart are a ticket, and a change of the leader is none
    interval: 1m
    input_series:
      - {series: 'netbank_journal_leading{job="netbank",instance="a"}', values: 1x6}
      - {series: 'netbank_journal_leading{job="netbank",instance="b"}', values: 1x6}
      - {series: 'netbank_journal_leading{job="other",instance="c"}', values: 1x6}
      - {series: 'netbank_journal_leading{job="other",instance="d"}', values: 0x5 1}
    alert_rule_test:
      - {alertname: NetbankNoLeader, eval_time: 6m}
      - alertname: NetbankBanksMixed
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: ticket, job: netbank}
            exp_annotations:
              summary: The job netbank has 2 leaders, so one bank can hide the failure of another
              action: Give each bank its own job. See docs/monitoring.md#several-banks
