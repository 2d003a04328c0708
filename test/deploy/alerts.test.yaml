# Tests of the alert rules, for promtool. Each series has one value a minute. A check without exp_alerts expects no alert.
rule_files: [../../deploy/chart/alerts.yaml]
tests:
  - name: a validator is down, and a short restart is no fault
    interval: 1m
    input_series:
      - { series: 'up{job="photon-quasar",instance="a"}', values: 1 0 1 0x10 }
      - { series: 'up{job="other",instance="b"}', values: 0x10 }
    alert_rule_test:
      - { alertname: PqValidatorDown, eval_time: 1m }
      - { alertname: PqValidatorDown, eval_time: 4m }
      - alertname: PqValidatorDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { instance: a, job: photon-quasar, severity: critical }
            exp_annotations:
              summary: Prometheus gets no metrics from a.
              runbook_url: docs/operate.md#validator-down

  - name: a pod has been deleted
    interval: 1m
    input_series:
      - { series: 'up{job="photon-quasar",instance="a"}', values: 1 1 stale }
      - { series: 'up{job="photon-quasar",instance="b"}', values: 1x90 }
    alert_rule_test:
      - { alertname: PqValidatorDown, eval_time: 3m }
      - { alertname: PqValidatorDown, eval_time: 70m }
      - alertname: PqValidatorDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { instance: a, job: photon-quasar, severity: critical }
            exp_annotations:
              summary: Prometheus gets no metrics from a.
              runbook_url: docs/operate.md#validator-down

  - name: a pod stays away for hours, until its peer is connected again
    interval: 1m
    input_series:
      - { series: 'up{job="photon-quasar",instance="a"}', values: 1 1 stale }
      - { series: 'up{job="photon-quasar",instance="b"}', values: 1x250 }
      - { series: 'pq_peer_connected{job="photon-quasar",instance="b",validator="a"}', values: 1 1 0x200 1x40 }
    alert_rule_test:
      - { alertname: PqValidatorDown, eval_time: 205m }
      - alertname: PqValidatorDown
        eval_time: 200m
        exp_alerts:
          - exp_labels: { instance: a, job: photon-quasar, severity: critical }
            exp_annotations:
              summary: Prometheus gets no metrics from a.
              runbook_url: docs/operate.md#validator-down

  - name: a certificate comes within three weeks of its end, and is renewed
    interval: 1m
    input_series:
      - { series: 'pq_tls_expiry_timestamp_seconds{instance="a",certificate="api"}', values: 1815000x30 9000000x10 }
    alert_rule_test:
      - { alertname: PqTlsCertificateExpires, eval_time: 15m }
      - { alertname: PqTlsCertificateExpires, eval_time: 32m }
      - alertname: PqTlsCertificateExpires
        eval_time: 25m
        exp_alerts:
          - exp_labels: { instance: a, certificate: api, severity: warning }
            exp_annotations:
              summary: The certificate api of a has less than three weeks left.
              runbook_url: docs/operate.md#tls-certificate-expires

  - name: Prometheus has no job photon-quasar
    interval: 1m
    input_series:
      - { series: 'up{job="other",instance="b"}', values: 1x10 }
    alert_rule_test:
      - { alertname: PqValidatorDown, eval_time: 1m }
      - alertname: PqValidatorDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: photon-quasar, severity: critical }
            exp_annotations:
              summary: Prometheus gets no metrics from any validator.
              runbook_url: docs/operate.md#validator-down

  - name: a validator stays unready
    interval: 1m
    input_series:
      - { series: 'pq_ready{instance="a"}', values: 0 0 1 0x10 }
    alert_rule_test:
      - { alertname: PqValidatorNotReady, eval_time: 1m }
      - { alertname: PqValidatorNotReady, eval_time: 7m }
      - alertname: PqValidatorNotReady
        eval_time: 8m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: a cannot get records decided.
              runbook_url: docs/operate.md#validator-not-ready

  - name: one of four validators is missing
    interval: 1m
    input_series:
      - { series: 'pq_stake_connected{instance="a"}', values: 40x12 30x15 }
      - { series: 'pq_stake_required{instance="a"}', values: 27x30 }
      - { series: 'pq_stake_committee{instance="a"}', values: 40x30 }
      - { series: 'pq_validators{instance="a"}', values: 4x30 }
    alert_rule_test:
      - { alertname: PqNoSpareStake, eval_time: 12m }
      - { alertname: PqNoSpareStake, eval_time: 22m }
      - alertname: PqNoSpareStake
        eval_time: 23m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: a misses validators. One more failure can stop the network.
              runbook_url: docs/operate.md#no-spare-stake

  - name: seven validators can spare one, but not two
    interval: 1m
    input_series:
      - { series: 'pq_stake_connected{instance="a"}', values: 6x12 5x15 }
      - { series: 'pq_stake_required{instance="a"}', values: 5x30 }
      - { series: 'pq_stake_committee{instance="a"}', values: 7x30 }
      - { series: 'pq_validators{instance="a"}', values: 7x30 }
    alert_rule_test:
      - { alertname: PqNoSpareStake, eval_time: 12m }
      - alertname: PqNoSpareStake
        eval_time: 23m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: a misses validators. One more failure can stop the network.
              runbook_url: docs/operate.md#no-spare-stake

  - name: seven validators that require six approvals can spare only one
    interval: 1m
    input_series:
      - { series: 'pq_stake_connected{instance="a"}', values: 7x12 6x15 }
      - { series: 'pq_stake_required{instance="a"}', values: 6x30 }
      - { series: 'pq_stake_committee{instance="a"}', values: 7x30 }
      - { series: 'pq_validators{instance="a"}', values: 7x30 }
    alert_rule_test:
      - { alertname: PqNoSpareStake, eval_time: 12m }
      - alertname: PqNoSpareStake
        eval_time: 23m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: a misses validators. One more failure can stop the network.
              runbook_url: docs/operate.md#no-spare-stake

  - name: a whole network of three never had spare stake
    interval: 1m
    input_series:
      - { series: 'pq_stake_connected{instance="a"}', values: 3x30 }
      - { series: 'pq_stake_required{instance="a"}', values: 3x30 }
      - { series: 'pq_stake_committee{instance="a"}', values: 3x30 }
      - { series: 'pq_validators{instance="a"}', values: 3x30 }
    alert_rule_test:
      - { alertname: PqNoSpareStake, eval_time: 30m }

  - name: a record gets no decision
    interval: 1m
    input_series:
      - { series: 'pq_oldest_undecided_seconds{instance="a"}', values: 0 2 0 30+60x5 }
    alert_rule_test:
      - { alertname: PqRecordsUndecided, eval_time: 2m }
      - { alertname: PqRecordsUndecided, eval_time: 4m }
      - alertname: PqRecordsUndecided
        eval_time: 5m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: A record at a has waited for over a minute.
              runbook_url: docs/operate.md#consensus-timeout

  - name: half of the records expire
    interval: 1m
    input_series:
      - { series: 'pq_proposals_decided_total{instance="a",decision="expired"}', values: 0+1x20 20+100x20 }
      - { series: 'pq_proposals_decided_total{instance="a",decision="approved"}', values: 0+100x41 }
      - { series: 'pq_uptime_seconds{instance="a"}', values: 1000+60x41 }
    alert_rule_test:
      - { alertname: PqManyExpiries, eval_time: 20m }
      - alertname: PqManyExpiries
        eval_time: 35m
        exp_alerts:
          - exp_labels: { instance: a, decision: expired, severity: warning }
            exp_annotations:
              summary: a sees over a fifth of the records expire.
              runbook_url: docs/operate.md#low-confidence-scores

  - name: people answer cases one member after the other, and later half of the records expire
    interval: 1m
    input_series:
      - { series: 'pq_proposals_decided_total{instance="a",decision="expired"}', values: 0+51x20 1120+100x20 }
      - { series: 'pq_proposals_decided_total{instance="a",decision="approved"}', values: 0+550x41 }
      - { series: 'pq_reviews_attempts_total{instance="a",decision="expired"}', values: 0+50x41 }
      - { series: 'pq_reviews_attempts_total{instance="a",decision="approved"}', values: 0+500x41 }
      - { series: 'pq_proposals_decided_total{instance="b",decision="expired"}', values: 0+51x41 }
      - { series: 'pq_proposals_decided_total{instance="b",decision="approved"}', values: 0+60x41 }
      - { series: 'pq_reviews_attempts_total{instance="b",decision="expired"}', values: 0+50x41 }
      - { series: 'pq_reviews_attempts_total{instance="b",decision="approved"}', values: 0+10x41 }
      - { series: 'pq_uptime_seconds{instance="a"}', values: 1000+60x41 }
      - { series: 'pq_uptime_seconds{instance="b"}', values: 1000+60x41 }
    alert_rule_test:
      - { alertname: PqManyExpiries, eval_time: 20m }
      - alertname: PqManyExpiries
        eval_time: 35m
        exp_alerts:
          - exp_labels: { instance: a, decision: expired, severity: warning }
            exp_annotations:
              summary: a sees over a fifth of the records expire.
              runbook_url: docs/operate.md#low-confidence-scores

  - name: a start replays expiries, and a few more follow
    interval: 1m
    input_series:
      - { series: 'pq_proposals_decided_total{instance="a",decision="expired"}', values: 0 500x11 501x20 }
      - { series: 'pq_proposals_decided_total{instance="a",decision="approved"}', values: 0x33 }
      - { series: 'pq_uptime_seconds{instance="a"}', values: 0+60x33 }
    alert_rule_test:
      - { alertname: PqManyExpiries, eval_time: 9m }
      - { alertname: PqManyExpiries, eval_time: 16m }
      - { alertname: PqManyExpiries, eval_time: 20m }

  - name: a validator signs twice
    interval: 1m
    input_series:
      - { series: 'pq_equivocations_total{instance="a"}', values: 0x5 1x90 }
      - { series: 'pq_uptime_seconds{instance="a"}', values: 9000+60x96 }
    alert_rule_test:
      - { alertname: PqEquivocation, eval_time: 5m }
      - { alertname: PqEquivocation, eval_time: 80m }
      - alertname: PqEquivocation
        eval_time: 6m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: a has seen a validator sign two blocks of one round.
              runbook_url: docs/operate.md#dag-conflicts

  - name: a validator signs twice before the first scrape
    interval: 1m
    input_series:
      - { series: 'pq_equivocations_total{instance="a"}', values: 1x90 }
      - { series: 'pq_uptime_seconds{instance="a"}', values: 30+60x90 }
    alert_rule_test:
      - { alertname: PqEquivocation, eval_time: 70m }
      - alertname: PqEquivocation
        eval_time: 1m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: a has seen a validator sign two blocks of one round.
              runbook_url: docs/operate.md#dag-conflicts

  - name: cases miss their deadline, and the queue was full before the first scrape
    interval: 1m
    input_series:
      - { series: 'pq_reviews_missed_total{instance="a",cause="deadline"}', values: 0x5 3x90 }
      - { series: 'pq_uptime_seconds{instance="a"}', values: 9000+60x96 }
      - { series: 'pq_reviews_missed_total{instance="b",cause="overflow"}', values: _x6 1x90 }
      - { series: 'pq_uptime_seconds{instance="b"}', values: _x6 30+60x90 }
    alert_rule_test:
      - { alertname: PqReviewsMissed, eval_time: 5m }
      - { alertname: PqReviewsMissed, eval_time: 80m }
      - alertname: PqReviewsMissed
        eval_time: 7m
        exp_alerts:
          - exp_labels: { instance: a, cause: deadline, severity: warning }
            exp_annotations:
              summary: Undecided records at a got no review (deadline).
              runbook_url: docs/operate.md#missed-reviews
          - exp_labels: { instance: b, cause: overflow, severity: warning }
            exp_annotations:
              summary: Undecided records at b got no review (overflow).
              runbook_url: docs/operate.md#missed-reviews

  - name: a model has a problem
    interval: 1m
    input_series:
      - { series: 'pq_problems{instance="a",code="MODEL_PROBLEM",about="models",level="error"}', values: _ 1x15 }
    alert_rule_test:
      - { alertname: PqModelFailing, eval_time: 10m }
      - alertname: PqModelFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: The models of a cannot judge well, or are late.
              runbook_url: docs/operate.md#failing-models

  - name: a test of the policy that has not passed raises an alert
    interval: 1m
    input_series:
      - { series: 'pq_problems{instance="a",code="TESTS_FAILED",about="tests",level="warn"}', values: _ 1x15 }
    alert_rule_test:
      - alertname: PqLastingProblem
        eval_time: 11m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning, code: TESTS_FAILED, about: tests, level: warn }
            exp_annotations:
              summary: 'a has the problem TESTS_FAILED: see pq status.'
              runbook_url: docs/operate.md#when-something-is-wrong

  - name: a problem of windows is not blamed on the models
    interval: 1m
    input_series:
      - { series: 'pq_model_problems{instance="a"}', values: 0 1x15 }
      - { series: 'pq_problems{instance="a",code="WINDOWS_PROBLEM",about="windows",level="error"}', values: _ 1x15 }
      - { series: 'pq_model_problems{instance="b"}', values: 0 1x15 }
      - { series: 'pq_problems{instance="b",code="MODEL_PROBLEM",about="models",level="error"}', values: _ 1x15 }
    alert_rule_test:
      - { alertname: PqLastingProblem, eval_time: 10m }
      - alertname: PqLastingProblem
        eval_time: 11m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning, code: WINDOWS_PROBLEM, about: windows, level: error }
            exp_annotations:
              summary: 'a has the problem WINDOWS_PROBLEM: see pq status.'
              runbook_url: docs/operate.md#when-something-is-wrong
      - alertname: PqModelFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: { instance: b, severity: warning }
            exp_annotations:
              summary: The models of b cannot judge well, or are late.
              runbook_url: docs/operate.md#failing-models

  - name: half of the opinions are late
    interval: 1m
    input_series:
      - { series: 'pq_model_problems{instance="a"}', values: 0x41 }
      - { series: 'pq_opinions_total{instance="a",result="scored"}', values: 0+100x41 }
      - { series: 'pq_opinions_total{instance="a",result="late"}', values: 0+1x20 20+100x20 }
    alert_rule_test:
      - { alertname: PqModelFailing, eval_time: 20m }
      - alertname: PqModelFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: The models of a cannot judge well, or are late.
              runbook_url: docs/operate.md#failing-models

  - name: a clock is behind
    interval: 1m
    input_series:
      - { series: 'pq_peer_clock_offset_seconds{instance="a",validator="bob"}', values: 1x12 -8x15 }
    alert_rule_test:
      - { alertname: PqClockOffset, eval_time: 12m }
      - { alertname: PqClockOffset, eval_time: 22m }
      - alertname: PqClockOffset
        eval_time: 23m
        exp_alerts:
          - exp_labels: { instance: a, validator: bob, severity: warning }
            exp_annotations:
              summary: The clocks of a and bob differ by over 5 seconds.
              runbook_url: docs/operate.md#clock-offset

  - name: signatures become slow after an idle time
    interval: 1m
    input_series:
      - { series: 'pq_signing_seconds_bucket{instance="a",le="0.05"}', values: 0+100x15 1500x45 }
      - { series: 'pq_signing_seconds_bucket{instance="a",le="0.1"}', values: 0+100x15 1500x20 1500+100x24 }
      - { series: 'pq_signing_seconds_bucket{instance="a",le="+Inf"}', values: 0+100x15 1500x20 1500+100x24 }
    alert_rule_test:
      - { alertname: PqSlowSigning, eval_time: 15m }
      - { alertname: PqSlowSigning, eval_time: 35m }
      - alertname: PqSlowSigning
        eval_time: 50m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: A tenth of the signatures of a take over 50 ms.
              runbook_url: docs/operate.md#slow-signing

  - name: no member supplies a damaged record
    interval: 1m
    input_series:
      - { series: 'pq_archive_wanted_commits{instance="a",what="records"}', values: 0x5 1x70 }
      - { series: 'pq_archive_wanted_commits{instance="a",what="keys"}', values: 0x76 }
    alert_rule_test:
      - { alertname: PqHistoryWanted, eval_time: 60m }
      - alertname: PqHistoryWanted
        eval_time: 70m
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: The archive of a lacks a part of its history.
              runbook_url: docs/history.md#missing-history

  - name: a member begins to approve everything
    interval: 1m
    input_series:
      - { series: 'pq_member_not_judging{instance="a",validator="bob"}', values: 0x5 1x20 }
      - { series: 'pq_member_not_judging{instance="a",validator="carol"}', values: 0x26 }
    alert_rule_test:
      - { alertname: PqMemberNotJudging, eval_time: 10m }
      - alertname: PqMemberNotJudging
        eval_time: 20m
        exp_alerts:
          - exp_labels: { instance: a, validator: bob, severity: warning }
            exp_annotations:
              summary: By the labels of a, bob is no better than approving everything.
              runbook_url: docs/learning.md#members-that-do-not-judge

  - name: a member begins to abstain on all records of a kind
    interval: 1m
    input_series:
      - { series: 'pq_member_not_approving{instance="a",kind="loan",validator="carol"}', values: 0x5 1x20 }
      - { series: 'pq_member_not_approving{instance="a",kind="loan",validator="bob"}', values: 0x26 }
      - { series: 'pq_problems{instance="a",code="NO_SPARE_MEMBER",about="members",level="warn"}', values: 0x5 1x20 }
    alert_rule_test:
      - { alertname: PqNoSpareMember, eval_time: 10m }
      - { alertname: PqLastingProblem, eval_time: 20m }
      - alertname: PqNoSpareMember
        eval_time: 20m
        exp_alerts:
          - exp_labels: { instance: a, kind: loan, validator: carol, severity: warning }
            exp_annotations:
              summary: carol approves few of the records of kind loan from a.
              runbook_url: docs/operate.md#no-spare-member

  - name: a disk fills up
    interval: 1m
    input_series:
      - { series: 'pq_disk_free_bytes{instance="a"}', values: 11x6 9x10 }
      - { series: 'pq_disk_size_bytes{instance="a"}', values: 100x17 }
    alert_rule_test:
      - { alertname: PqDiskAlmostFull, eval_time: 6m }
      - { alertname: PqDiskAlmostFull, eval_time: 11m }
      - alertname: PqDiskAlmostFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: Less than a tenth of the disk of a is free.
              runbook_url: docs/operate.md#disk-almost-full

  - name: a clock leaps back and is corrected, and a short pause is no fault
    interval: 1m
    input_series:
      - { series: 'pq_clock_leap_seconds{instance="a"}', values: 0 30 -172800 0 }
    alert_rule_test:
      - { alertname: PqClockLeap, eval_time: 1m }
      - { alertname: PqClockLeap, eval_time: 3m }
      - alertname: PqClockLeap
        eval_time: 2m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: The clock of a has leapt.
              runbook_url: docs/operate.md#clocks

  - name: commit time is ahead, until the operators confirm their clocks
    interval: 1m
    input_series:
      - { series: 'pq_commit_time_ahead_seconds{instance="a"}', values: 0 0 172800x8 }
      - { series: 'pq_problem{instance="a",code="COMMIT_TIME_AHEAD"}', values: _ _ 1x2 stale }
      - { series: 'pq_problem{instance="a",code="NODE_BEHIND"}', values: _x6 1x3 }
    alert_rule_test:
      - { alertname: PqCommitTimeAhead, eval_time: 1m }
      - { alertname: PqCommitTimeAhead, eval_time: 5m }
      - { alertname: PqCommitTimeAhead, eval_time: 9m }
      - alertname: PqCommitTimeAhead
        eval_time: 3m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: Commit time is ahead of the clock of a.
              runbook_url: docs/operate.md#clocks

  - name: a validator starts after two days by its clock, and later after half an hour
    interval: 1m
    input_series:
      - { series: 'pq_clock_unseen_seconds{instance="a"}', values: 0 172800 0 1800 }
    alert_rule_test:
      - { alertname: PqClockUnseenTime, eval_time: 3m }
      - alertname: PqClockUnseenTime
        eval_time: 1m
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: Unless a was stopped for over an hour, its clock is wrong. Check it now.
              runbook_url: docs/operate.md#clocks

  - name: too few members judge a kind, for longer than a restart takes
    interval: 1m
    input_series:
      - { series: 'pq_kind_stopped{instance="a",kind="loan"}', values: 1x9 }
    alert_rule_test:
      - { alertname: PqKindStopped, eval_time: 4m }
      - alertname: PqKindStopped
        eval_time: 5m
        exp_alerts:
          - exp_labels: { instance: a, kind: loan, severity: critical }
            exp_annotations:
              summary: a cannot get records of kind loan approved.
              runbook_url: docs/operate.md#validator-not-ready
