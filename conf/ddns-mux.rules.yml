# SPDX-License-Identifier: ISC
# Alerts of Prometheus for ddns-mux: doc/MONITORING says what each means, and
# where to read on. The names of metrics are explained in stats_file.
groups:
  - name: ddns-mux
    rules:
      # A daemon that has ended leaves its last file behind.
      - alert: DdnsMuxSilent
        expr: |
          time() - node_textfile_mtime_seconds{file=~".*/ddns-mux.prom"} > 120
          or ddns_mux_start_time_seconds offset 1h
          unless ddns_mux_start_time_seconds
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: ddns-mux on {{ $labels.instance }} writes no statistics

      - alert: DdnsMuxWorkersRestart
        expr: increase(ddns_mux_worker_restarts_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: workers of ddns-mux on {{ $labels.instance }} end

      - alert: DdnsMuxReloadFailed
        expr: ddns_mux_config_last_reload_successful == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            the configuration of ddns-mux on {{ $labels.instance }} has
            errors, the former one is in use

      - alert: DdnsMuxTargetDown
        expr: ddns_mux_target_workers_down > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: target {{ $labels.target }} does not answer

      - alert: DdnsMuxTargetRefuses
        expr: ddns_mux_target_refusing > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: target {{ $labels.target }} refuses updates of a zone

      - alert: DdnsMuxTargetDistrusted
        expr: |
          increase(ddns_mux_target_unsigned_total[10m]) > 0
          or increase(ddns_mux_target_wrong_key_total[10m]) > 0
          or increase(ddns_mux_target_wrong_mac_total[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: answers of target {{ $labels.target }} do not verify

      - alert: DdnsMuxTargetClock
        expr: |
          abs(ddns_mux_target_clock_offset_seconds) > 60
          or increase(ddns_mux_target_badtime_total[10m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: the clock of target {{ $labels.target }} is off

      # 0.2 is a bound of the histogram; Kea waits for 0.5 s, ddns-mux for 0.4.
      - alert: DdnsMuxTargetSlow
        expr: |
          increase(ddns_mux_target_answer_duration_seconds_bucket{le="0.2"}[10m])
          / ignoring (le)
          increase(ddns_mux_target_answer_duration_seconds_count[10m])
          < 0.95
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            target {{ $labels.target }} needs longer than 0.2 s for one update
            in twenty

      - alert: DdnsMuxUnanswered
        expr: increase(ddns_mux_unanswered_total[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: >-
            clients of ddns-mux on {{ $labels.instance }} get no answer, as
            too few targets confirm

      # State 1 is "in sync". A repair normally takes seconds.
      - alert: DdnsMuxZoneNotInSync
        expr: ddns_mux_zone_state != 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            zone {{ $labels.zone }} has not been in sync on target
            {{ $labels.target }} for ten minutes; see "ddns-muxctl status"

      - alert: DdnsMuxZoneConflict
        expr: ddns_mux_zone_conflicts > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            zone {{ $labels.zone }} has conflicts on target
            {{ $labels.target }}; resolve them with "ddns-muxctl sync"

      - alert: DdnsMuxDiverged
        expr: increase(ddns_mux_diverged_total[1h]) > 10
        labels:
          severity: warning
        annotations:
          summary: targets of ddns-mux on {{ $labels.instance }} disagree

      - alert: DdnsMuxCompared
        expr: ddns_mux_compared_result > 0
        labels:
          severity: warning
        annotations:
          summary: >-
            zones behind ddns-mux on {{ $labels.instance }} are not the same on
            all targets, or could not be compared

      - alert: DdnsMuxClientRefused
        expr: |
          increase(ddns_mux_bad_key_total[10m])
          + increase(ddns_mux_bad_sig_total[10m])
          + increase(ddns_mux_bad_time_total[10m])
          + increase(ddns_mux_bad_source_total[10m])
          + increase(ddns_mux_bad_trunc_total[10m])
          + increase(ddns_mux_bad_zone_total[10m])
          + increase(ddns_mux_not_allowed_total[10m])
          + increase(ddns_mux_bad_name_total[10m])
          + increase(ddns_mux_bad_type_total[10m])
          + increase(ddns_mux_no_tsig_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: >-
            ddns-mux on {{ $labels.instance }} refuses a client: its key, its
            clock, or what it asks for is wrong

      - alert: DdnsMuxOverload
        expr: |
          increase(ddns_mux_drop_busy_total[10m]) > 0
          or sum without (target) (increase(ddns_mux_target_busy_total[10m]))
          > 0
        labels:
          severity: warning
        annotations:
          summary: ddns-mux on {{ $labels.instance }} drops updates
