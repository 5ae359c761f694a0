# Alert rules for Prometheus. They need one job for each cluster, with "quorate" in its name: see prometheus.yaml.
# critical: clients fail now, or very soon. warning: act within hours.
groups:
  - name: quorate-nodes
    rules:
      - alert: QuorateNodeDown
        expr: up{job=~".*quorate.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not respond."
          description: >-
            Start the node with its old flags and data. If it exits, its last log line has the cause and the remedy. Restart no
            other node meanwhile.
      - alert: QuorateNoNodeResponds
        expr: max by (job) (up{job=~".*quorate.*"}) == 0 or absent(up{job=~".*quorate.*"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus reaches no node{{ with $labels.job }} of {{ . }}{{ end }}."
          description: >-
            Check that the nodes run, that Prometheus reaches their --listen-metrics-urls, and that the name of the job contains
            "quorate".
      - alert: QuorateNodeNotScraped
        expr: |-
          count by (job) (count by (job, member) (quorate_member_state{state="alive"}))
          - count by (job) (up{job=~".*quorate.*"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The job {{ $labels.job }} lacks {{ $value }} of its nodes."
          description: >-
            No alert tells what fails there. Add each node of "quorate members" to the targets. Delete this rule if some members
            are embedded in programs, and have no port for metrics.
      - alert: QuorateNodeNotReady
        expr: quorate_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} fails the check {{ $labels.check }} of /readyz."
          description: >-
            "quorate doctor" has the reason, and docs/operate/monitoring.md the remedy. Restart no other node meanwhile.
      - alert: QuorateNodeSick
        expr: max by (job, instance, cause) (quorate_node_sick) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} gives up its leaderships, because of {{ $labels.cause }}."
          description: >-
            The others do its work. Restart none of them meanwhile. docs/operate/monitoring.md explains each cause.
      - alert: QuorateNodeRestarts
        expr: changes(process_start_time_seconds{job=~".*quorate.*", process=""}[30m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times in half an hour."
          description: >-
            The last line of each log has the cause. Without one, the node was killed: look at its memory limit and its probes.
      - alert: QuorateProcessRestarts
        expr: increase(quorate_process_restarts_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: 'Restarts of the process {{ $labels.process }} of {{ $labels.instance }} in the last hour: {{ $value | printf "%.0f" }}.'
          description: >-
            Its clients lose their connections each time. Read the log before process-ended. After SIGKILL, look for
            process-stuck, and for a lack of memory.
      - alert: QuorateProcessDown
        expr: quorate_process_up == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The process {{ $labels.process }} of {{ $labels.instance }} does not respond."
          description: >-
            The node restarts it by itself. Its log has the cause of each end, and the remedy: docs/operate/processes.md. Restart
            no other node meanwhile.
      - alert: QuorateMemberLost
        expr: count by (job, member) (quorate_member_state{state=~"failed|left"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The nodes of {{ $labels.job }} have lost the member {{ $labels.member }}."
          description: >-
            Find it with "quorate members". Start it, or check the network and the certificate of its peer port. Replace it if
            its disk is lost: docs/operate/members.md.
      - alert: QuoratePeerUnreachable
        expr: max by (job, instance, peer) (quorate_peer_unreachable_seconds) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot connect to {{ $labels.peer }}."
          description: >-
            One more failure can stop groups that seem to have all replicas. "quorate doctor" names the address and the error.
            Open that port to all nodes.
      - alert: QuorateClockWrong
        expr: abs(quorate_clock_seconds - timestamp(quorate_clock_seconds)) > 2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}."
          description: >-
            TTLs, tokens and the times of backups are off by as much. Synchronise the clocks of all machines, also that of
            Prometheus, for example with chrony.
      - alert: QuorateMixedReleases
        expr: max by (job) (quorate_member_releases) > 1
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "The nodes of {{ $labels.job }} run {{ $value }} releases."
          description: >-
            New features and some fixes wait for the last node. "quorate doctor" names them. Finish the upgrade:
            docs/operate/upgrade.md.
      - alert: QuorateShortOfCpu
        expr: quorate_loop_lag_seconds_max > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} pauses for {{ $value | humanizeDuration }} at a time."
          description: >-
            Give the node a core of its own, raise its CPU limit, or stop the machine from swapping. Longer pauses cause
            elections.
      - alert: QuorateShortOfMemory
        # A cache that evicts is meant to be full at every replica, but only its leader counts the evictions.
        expr: |-
          quorate_memory_budget_used_ratio > 0.65 unless on (job, instance)
          (redis_evicted_keys_total and on (job) rate(redis_evicted_keys_total{job=~".*quorate.*"}[15m]) > 0)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory budget."
          description: >-
            Redis writes are refused from 75 %. Delete Redis keys, set maxmemory with an eviction policy, or give all nodes more
            memory.
      - alert: QuorateShortOfFiles
        expr: process_open_fds{job=~".*quorate.*"} / process_max_fds{job=~".*quorate.*"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its files and connections open."
          description: >-
            Look for a client that does not close its connections, or raise the limit (LimitNOFILE).
      - alert: QuorateWritesRefused
        expr: quorate_write_shortage == 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $labels.protocol }} writes for lack of {{ $labels.resource }}."
          description: >-
            Delete Redis keys, topics or records, or add memory or disk space. Writes resume without a restart. A lower retention
            frees only closed segments.

  - name: quorate-disks
    rules:
      - alert: QuorateDiskLow
        expr: quorate_disk_free_bytes < 2 * quorate_disk_reserve_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left."
          description: >-
            Producers will soon be refused. Enlarge the disk, lower the retention and segment.bytes of topics, delete Redis
            data, or add data nodes: docs/operate/grow.md.
      - alert: QuorateDiskFillsUp
        expr: predict_linear(quorate_disk_free_bytes[6h], 86400) < quorate_disk_reserve_bytes
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day."
          description: >-
            Find the topic that grows in the dashboard, and set its retention.bytes and segment.bytes.
            Otherwise enlarge the disk.
      - alert: QuorateDiskSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*quorate.*"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred log writes of {{ $labels.instance }} takes over {{ $value | humanizeDuration }}."
          description: >-
            Writes of all three protocols wait for this disk. Move other programs off it, or use a faster one.
      - alert: QuorateDiskDamagesFiles
        # Nodes of 0.3.0 and before have only the last two counters.
        expr: >-
          increase(quorate_damage_reports_total[1h]) > 0
          or increase(quorate_scrub_damaged_files_total[1h]) > 0 or increase(quorate_topic_damaged_segments_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found damaged files."
          description: >-
            The node repairs them from other replicas. Check the disk and the kernel log, and replace the disk if it happens
            again.
      - alert: QuorateDamageNotRepaired
        expr: quorate_unrepaired_files + quorate_incomplete_logs > 0
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot repair its data."
          description: >-
            Start all other nodes: it needs their replicas. "quorate status" names the file or group. See
            docs/operate/recovery.md.

  - name: quorate-replicas
    rules:
      - alert: QuorateGroupsWithoutLeader
        expr: quorate_groups_leaderless > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches no leader for {{ $value }} groups of topics or Redis data."
          description: >-
            Their data is unavailable. Start the nodes that are down, or repair the network. The screen Replicas of the web
            console shows which nodes they need.
      - alert: QuorateReplicasMissing
        expr: max by (job) (quorate_groups_under_replicated) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} groups of {{ $labels.job }} lack a replica."
          description: >-
            One more failure can stop them. Start the node that is down, or replace it, and restart no other node meanwhile.
      - alert: QuorateMovesStalled
        expr: max by (job) (quorate_moves{state="running"}) > 0 and sum by (job) (rate(quorate_moved_bytes_total[10m])) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Replicas of {{ $labels.job }} are moving, but no data is copied."
          description: >-
            "quorate placement" shows the moves. Check that their nodes run and have disk space, or cancel them.

  - name: quorate-etcd
    rules:
      - alert: QuorateNoLeader
        expr: etcd_server_has_leader{job=~".*quorate.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches no majority of the voters."
          description: >-
            It cannot change keys, topics or users. Start the voters that are down, or repair the network. Do not restart the
            others. If most disks are lost: docs/operate/recovery.md.
      - alert: QuorateFrequentElections
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job=~".*quorate.*"}[15m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The leader of {{ $labels.job }} keeps changing."
          description: >-
            Look in the dashboard for a slow disk, pauses or a slow network. Between data centres, raise --election-timeout on
            all members.
      - alert: QuorateAlarm
        expr: max by (job, server_id, alarm_type) (etcd_debugging_server_alarms{job=~".*quorate.*"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The member {{ $labels.server_id }} has the alarm {{ $labels.alarm_type }}."
          description: >-
            NOSPACE: free disk space, or delete and compact keys if the quota is reached. CORRUPT: the member repairs itself;
            check its disk and memory. Both end by themselves.
      - alert: QuorateKeysNearQuota
        expr: |-
          etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*quorate.*"} / etcd_server_quota_backend_bytes{job=~".*quorate.*"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The keys of {{ $labels.instance }} use {{ $value | humanizePercentage }} of their quota."
          description: >-
            Delete keys, or raise --quota-backend-bytes.
      - alert: QuorateEtcdCallsFail
        expr: |-
          sum by (job, instance) (rate(grpc_server_handled_total{job=~".*quorate.*", grpc_type="unary", grpc_code=~"Unavailable|ResourceExhausted|Internal|DataLoss"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total{job=~".*quorate.*", grpc_type="unary"}[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the etcd calls at {{ $labels.instance }} fail."
          description: >-
            Run "quorate status". Unavailable means no leader or a slow disk; ResourceExhausted means too many requests or no
            space.

  - name: quorate-kafka
    rules:
      - alert: QuorateKafkaRequestsFail
        expr: |-
          sum by (job, error) (rate(kafka_network_requestmetrics_errors_total{job=~".*quorate.*", error=~"KAFKA_STORAGE_ERROR|NOT_ENOUGH_REPLICAS|REQUEST_TIMED_OUT|UNKNOWN_SERVER_ERROR"}[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Kafka clients of {{ $labels.job }} get {{ $labels.error }}."
          description: >-
            Run "quorate status", and look for a node that is short of disk space or memory, a slow disk, or a topic that has
            reached quorate.backlog.bytes.
      - alert: QuorateConsumersFallBehind
        expr: |-
          sum by (job, consumergroup, topic) (kafka_consumergroup_lag_sum{job=~".*quorate.*"}) > 1000
          and sum by (job, consumergroup, topic) (kafka_consumergroup_lag_sum{job=~".*quorate.*"})
          > sum by (job, consumergroup, topic) (kafka_consumergroup_lag_sum{job=~".*quorate.*"} offset 10m)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The group {{ $labels.consumergroup }} is {{ $value }} records behind in {{ $labels.topic }}, and the lag grows."
          description: >-
            "quorate group describe" shows its members. Start or add consumers before the retention deletes unread records, or
            delete the group if nobody needs it.
      - alert: QuorateTransactionStuck
        expr: max by (job, topic) (quorate_topic_transaction_age_seconds{topic!=""}) > 60
        for: 9m
        labels: { severity: warning }
        annotations:
          summary: "A transaction has blocked consumers of committed records in {{ $labels.topic }} for {{ $value | humanizeDuration }}."
          description: >-
            "quorate doctor" names it. Restart its producer with the same transactional.id, which aborts it, and lower its
            transaction.timeout.ms.
      - alert: QuorateUnreadRecordsDropped
        expr: sum by (job, topic) (increase(quorate_topic_dropped_records_total{topic!=""}[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The topic {{ $labels.topic }} deletes records that a group has not read."
          description: >-
            Add consumers, raise quorate.backlog.bytes, or set quorate.backlog.policy to block.
      - alert: QuorateDeadLetters
        expr: |-
          sum by (job, consumergroup, topic) (increase(kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total{job=~".*quorate.*"}[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The share group {{ $labels.consumergroup }} gives up records of {{ $labels.topic }}."
          description: >-
            Read them in the dead-letter topic of the group, fix the consumer, and publish them again.
      - alert: QuorateStreamRecordsLate
        expr: sum by (job, program) (increase(quorate_stream_late_records_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The stream program {{ $labels.program }} gets records behind its watermark."
          description: >-
            Its results may lack them. Look for a producer that lags or has a wrong clock, or raise delayMs of the source.
      - alert: QuorateStreamDeadLetters
        expr: sum by (job, program) (increase(quorate_stream_dead_letters_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The stream program {{ $labels.program }} gives up records."
          description: >-
            They are in the topic {{ $labels.program }}.dead, with the cause in the header stream.error.
      - alert: QuorateWebhookFails
        expr: max by (job, webhook) (quorate_webhook_failing) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The webhook {{ $labels.webhook }} keeps failing."
          description: >-
            "quorate doctor" has the error. Repair the endpoint; then "quorate webhook replay" sends the dead letters again.

  - name: quorate-jobs
    rules:
      - alert: QuorateDeadJobs
        expr: max by (job, queue) (quorate_jobs_dead_letters) > 0
        labels: { severity: warning }
        annotations:
          summary: "The job queue {{ $labels.queue }} has {{ $value }} dead letters."
          description: >-
            "quorate jobs dead" lists them with their errors. Fix the cause, and run "quorate jobs retry" or "quorate jobs delete".
      - alert: QuorateJobsWithoutWorkers
        expr: |-
          (max by (job, queue) (quorate_jobs_waiting) > 0 or max by (job, queue) (quorate_jobs_due_schedules) > 0)
          and max by (job, queue) (quorate_jobs_workers) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The job queue {{ $labels.queue }} has jobs that are due, and no worker."
          description: >-
            Start a worker, or read the log of its program. "quorate jobs waiting" lists the jobs, and "quorate jobs describe"
            the schedules.
      - alert: QuorateJobsNearQuota
        expr: max by (job) (quorate_jobs_used_bytes / quorate_jobs_quota_bytes) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The job queues of {{ $labels.job }} use {{ $value | humanizePercentage }} of their quota."
          description: >-
            When it is reached, no job can be added. "quorate jobs list" shows the large queues. Add workers, delete dead letters,
            run "quorate jobs drain --finished", or raise --jobs-quota-bytes on all voters.

  - name: quorate-redis
    rules:
      - alert: QuorateRedisWithoutLeader
        expr: quorate_redis_has_leader == 0 or quorate_redis_shards_without_leader > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Redis clients of {{ $labels.instance }} reach no leader."
          description: >-
            Start the nodes that are down, or repair the network. "quorate status" shows the state of each.
      - alert: QuorateRedisNearMaxmemory
        expr: |-
          redis_memory_used_bytes{job=~".*quorate.*"} / (redis_memory_max_bytes{job=~".*quorate.*"} > 0) > 0.9
          unless on (job) rate(redis_evicted_keys_total{job=~".*quorate.*"}[15m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The Redis data of {{ $labels.instance }} uses {{ $value | humanizePercentage }} of maxmemory."
          description: >-
            Without eviction, writes will get OOM. Delete keys, or use CONFIG SET to raise maxmemory or to choose a
            maxmemory-policy.
      - alert: QuorateRedisClientsTurnedAway
        expr: |-
          increase(redis_rejected_connections_total{job=~".*quorate.*"}[10m])
          + increase(redis_evicted_clients_total{job=~".*quorate.*"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses or disconnects Redis clients."
          description: >-
            Use CLIENT LIST to find a program that opens too many connections, or that does not read its replies.

  - name: quorate-backup
    rules:
      - alert: QuorateBackupOld
        expr: min by (job) (quorate_backup_age_seconds) > 300
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The backup of {{ $labels.job }} is behind by {{ $value | humanizeDuration }}."
          description: >-
            "quorate doctor" names the cause of the last failure. If there is none, the store is too slow for the data.
      - alert: QuorateBackupFailing
        expr: min by (job) (quorate_backup_failures) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The backup of {{ $labels.job }} keeps failing."
          description: >-
            "quorate doctor" names the cause. Without new bases, restores take longer and old objects are not removed.

  - name: quorate-security
    rules:
      - alert: QuorateCertificateExpires
        expr: quorate_certificate_expiry_timestamp_seconds - time() < 21 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The certificate in --{{ $labels.flag }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: >-
            Run "quorate certificates" again, and replace the files on each node; no restart is needed. For an authority, first
            add its successor to ca.crt on all nodes and clients.
      - alert: QuorateCertificateExpiresNow
        expr: quorate_certificate_expiry_timestamp_seconds - time() < 3 * 86400
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The certificate in --{{ $labels.flag }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: >-
            Replace the files now: afterwards no client or member can connect. If you have replaced them, look for
            tls-files-not-renewed in the log.
      - alert: QuorateTlsFilesUnusable
        expr: max by (job, instance) (quorate_tls_files_unusable) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has TLS files that do not work."
          description: >-
            Either renewed files do not load: it keeps the earlier ones, and would not start again. Or its certificate lacks a
            host that it advertises: new connections there fail. "quorate doctor" names the cause.
      - alert: QuorateProviderUnreachable
        expr: max by (job, instance) (quorate_oidc_fetch_failing) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the keys of the identity provider."
          description: >-
            It will refuse tokens after a restart, or when the provider has a new key. "quorate doctor" has the error.
      - alert: QuorateAccessControlOff
        expr: min by (job) (quorate_access_control_enabled) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Every client of {{ $labels.job }} may read and change everything."
          description: >-
            Create users and switch access control on: docs/operate/security.md. Delete this rule if client certificates or the
            network protect the cluster.
