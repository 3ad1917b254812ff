# Alert rules for Prometheus, for a network that produces a block every second. docs/operating/health.md says how to
# install them. Every gateway serves the runbook. Point the links at a public gateway, so that they work from any
# machine:
#   sed -i 's|http://127.0.0.1:8080/|https://node.example/|' alerts.yaml
# A process that is down has no metrics, so critical alerts use its last reported values for up to a day.
groups:
  - name: crema-processes
    rules:
      - alert: CremaTargetDown
        expr: >-
          up{job=~"crema.*"} == 0 or absent(up{job=~"crema.*"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "a Crema process is not responding"
          runbook_url: http://127.0.0.1:8080/runbook/CremaTargetDown
  - name: crema-relayer
    rules:
      - alert: CremaL1OutOfStep
        expr: >-
          min(crema_relayer_unposted_age_seconds) > 1800
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "no new block has been posted to L1 for half an hour"
          runbook_url: http://127.0.0.1:8080/runbook/CremaL1OutOfStep
      - alert: CremaRelayerIdle
        expr: >-
          max(crema_relayer_active) == 0 or
          time() - max(last_over_time(crema_relayer_round_timestamp_seconds[1d])) > 180
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "no relayer is active"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerIdle
      - alert: CremaRelayerBalanceLow
        expr: >-
          min by (instance) (crema_relayer_balance_ether) < 0.2
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "the relayer's balance is low"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerBalanceLow
      - alert: CremaRelayerNonceStuck
        expr: >-
          min_over_time(crema_relayer_nonce_gap[30m]) > 0 unless on (instance)
          sum by (instance) (increase(crema_relayer_mined_total[30m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the relayer's transactions are not being mined"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerNonceStuck
      - alert: CremaRelayerFeeCeiling
        expr: >-
          increase(crema_relayer_fee_holds_total[30m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "the L1 gas price exceeds the fee ceiling"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerFeeCeiling
      - alert: CremaRelayerKeyShared
        expr: >-
          increase(crema_relayer_nonces_lost_total[1h]) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "another wallet is using the relayer's key"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerKeyShared
      - alert: CremaRelayerReverts
        expr: >-
          increase(crema_relayer_mined_total{result="revert"}[1h]) > 3
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "the relayer's transactions are reverting on L1"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerReverts
      - alert: CremaRelayerL1Stale
        expr: >-
          time() - max(crema_relayer_l1_head_timestamp_seconds) > 300
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "no relayer sees new L1 blocks"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerL1Stale
      - alert: CremaRelayerEndpointDown
        expr: >-
          crema_relayer_endpoint_up == 0 or
          max by (instance) (crema_relayer_endpoint_head) - on (instance) group_right crema_relayer_endpoint_head > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "an L1 endpoint is down or lagging"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerEndpointDown
      - alert: CremaRelayerSignerFailing
        expr: >-
          sum by (instance, reason) (increase(crema_relayer_signer_failures_total[10m])) > 2
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "the relayer's signing service is failing"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerSignerFailing
      - alert: CremaRelayerEvidenceFailed
        expr: >-
          increase(crema_relayer_jobs_total{kind="evidence",outcome="failed"}[1h]) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "evidence of an offence did not reach L1"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerEvidenceFailed
      - alert: CremaRelayerQueueDown
        expr: >-
          crema_relayer_queue_up == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "a relayer's queue is not responding"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRelayerQueueDown
      - alert: CremaRemoteClientBehind
        expr: >-
          min by (chain) (crema_relayer_remote_age_seconds) > 93600 or min by (chain) (crema_relayer_remote_frozen) == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "the light client on another chain is frozen or has fallen behind"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRemoteClientBehind
  - name: crema-validator
    rules:
      - alert: CremaFinalityStalled
        expr: >-
          time() - max(
            crema_finalized_timestamp_seconds
            unless on (instance) crema_problem{problem=~"starting|catching-up|lagging|stuck"} == 1
          ) > 60
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "no block has been finalized for a minute"
          runbook_url: http://127.0.0.1:8080/runbook/CremaFinalityStalled
      - alert: CremaNodeNotReady
        expr: >-
          crema_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "a node is not ready"
          runbook_url: http://127.0.0.1:8080/runbook/CremaNodeNotReady
      - alert: CremaGatewayBehind
        expr: >-
          crema_gateway_missing_blocks > 16 or crema_gateway_silence_seconds > 30
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "a gateway is serving stale blocks"
          runbook_url: http://127.0.0.1:8080/runbook/CremaGatewayBehind
      - alert: CremaGatewayFailing
        expr: >-
          max_over_time(crema_problem{problem="gateway"}[5m]) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "a node's gateway keeps failing"
          runbook_url: http://127.0.0.1:8080/runbook/CremaGatewayFailing
      - alert: CremaClockWrong
        expr: >-
          crema_problem{problem="clock"} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "a node's clock is wrong"
          runbook_url: http://127.0.0.1:8080/runbook/CremaClockWrong
      - alert: CremaFinalitySlow
        expr: >-
          histogram_quantile(0.99, sum by (le) (rate(crema_finality_seconds_bucket[10m]))) > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "finality is slow"
          runbook_url: http://127.0.0.1:8080/runbook/CremaFinalitySlow
      - alert: CremaLeaderMisses
        expr: >-
          increase(crema_leader_misses_total[1h]) / increase(crema_leader_views_total[1h]) > 0.2
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "this validator is missing its turns as leader"
          runbook_url: http://127.0.0.1:8080/runbook/CremaLeaderMisses
      - alert: CremaNotVoting
        expr: >-
          max by (validator) (last_over_time(crema_committee_member[1d])) == 1
          unless on (validator) max by (validator) (crema_voting) == 1
          unless on (validator) max by (validator) (crema_problem{problem="record-imported"}) == 1
          unless on () time() - max(crema_finalized_timestamp_seconds) > 60
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "a committee member is not voting"
          runbook_url: http://127.0.0.1:8080/runbook/CremaNotVoting
      - alert: CremaSigningRecordLost
        expr: >-
          crema_problem{problem="record-lost"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "a validator has lost its signing record"
          runbook_url: http://127.0.0.1:8080/runbook/CremaSigningRecordLost
      - alert: CremaSignerDisabled
        expr: >-
          crema_problem{problem="foreign-signature"} == 1
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "another machine has signed with a validator's key"
          runbook_url: http://127.0.0.1:8080/runbook/CremaSignerDisabled
      - alert: CremaSignerUnreachable
        expr: >-
          crema_problem{problem="signer-unreachable"} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "a node cannot reach its remote signer"
          runbook_url: http://127.0.0.1:8080/runbook/CremaSignerUnreachable
      - alert: CremaSlashed
        expr: >-
          crema_problem{problem="slashed"} == 1
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "a validator was slashed"
          runbook_url: http://127.0.0.1:8080/runbook/CremaSlashed
      - alert: CremaSignerRefuses
        expr: >-
          sum by (instance, outcome) (
            increase(crema_signatures_total{outcome=~"contradiction|below-floor|resumed-later|voted-later"}[10m])
          ) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "the signer is refusing potentially slashable votes"
          runbook_url: http://127.0.0.1:8080/runbook/CremaSignerRefuses
      - alert: CremaPeersFew
        expr: >-
          crema_peers < 3 and on (instance) crema_committee_member == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "a validator has too few peers"
          runbook_url: http://127.0.0.1:8080/runbook/CremaPeersFew
      - alert: CremaL1Stale
        expr: >-
          crema_l1_reachable == 0 or crema_l1_unchanged_seconds > 1800
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "a node's view of L1 is stale"
          runbook_url: http://127.0.0.1:8080/runbook/CremaL1Stale
      - alert: CremaAnchorLag
        expr: >-
          crema_anchor_lag_blocks > 300
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "new blocks refer to an old L1 block"
          runbook_url: http://127.0.0.1:8080/runbook/CremaAnchorLag
      - alert: CremaLightClientDead
        expr: >-
          crema_l1_light_client_live == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "the light client on L1 is expired or frozen"
          runbook_url: http://127.0.0.1:8080/runbook/CremaLightClientDead
      - alert: CremaEvidence
        expr: >-
          increase(crema_evidence_total[1h]) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "a validator signed two conflicting statements"
          runbook_url: http://127.0.0.1:8080/runbook/CremaEvidence
      - alert: CremaFork
        expr: >-
          max(crema_forks_total) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "two conflicting blocks are final"
          runbook_url: http://127.0.0.1:8080/runbook/CremaFork
      - alert: CremaRulesPending
        expr: >-
          max(crema_pending_rules_number) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the network's rules are about to change"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRulesPending
      - alert: CremaRulesUnsupported
        expr: >-
          crema_pending_rules_version > crema_protocol_version_max or crema_rules_version > crema_protocol_version_max
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "a node cannot run the pending rules, or those in force"
          runbook_url: http://127.0.0.1:8080/runbook/CremaRulesUnsupported
      - alert: CremaPayWithheld
        expr: >-
          crema_pay_withheld_ratio > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "part of a validator's pay is being burned"
          runbook_url: http://127.0.0.1:8080/runbook/CremaPayWithheld
      - alert: CremaSeatAtRisk
        expr: >-
          crema_seat_removable_timestamp_seconds > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "a silent validator is about to lose its seat"
          runbook_url: http://127.0.0.1:8080/runbook/CremaSeatAtRisk
      - alert: CremaNewVotingKey
        expr: >-
          crema_new_key_timestamp_seconds > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "a validator's account has set a new voting key"
          runbook_url: http://127.0.0.1:8080/runbook/CremaNewVotingKey
      - alert: CremaDeploymentEnding
        expr: >-
          max(crema_last_height) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "this deployment has a last block"
          runbook_url: http://127.0.0.1:8080/runbook/CremaDeploymentEnding
      - alert: CremaStoreGrowing
        expr: >-
          sum by (instance) (deriv(crema_store_bytes[6h])) * 86400 > 2.5e11
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "the store is growing by more than 250 GB a day"
          runbook_url: http://127.0.0.1:8080/runbook/CremaStoreGrowing
  - name: crema-op-sidecar
    rules:
      - alert: CremaOpChainStalled
        expr: >-
          time() - max by (job) (last_over_time(crema_op_confirmed_timestamp_seconds[1d])) > 30
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "an OP Stack chain has had no confirmed block for half a minute"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpChainStalled
      - alert: CremaOpHalted
        expr: >-
          crema_op_halted == 1
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "a sidecar has halted because a confirmed block is invalid"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpHalted
      - alert: CremaOpStrayHead
        expr: >-
          crema_op_unconfirmed_unsafe_head == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "an op-node has a block that is not confirmed"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpStrayHead
      - alert: CremaOpBatcherBehind
        expr: >-
          time() - crema_op_safe_timestamp_seconds > 3600
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "the chain's blocks have not reached L1 for an hour"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpBatcherBehind
      - alert: CremaOpForkDiffers
        expr: >-
          crema_op_fork_differs == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "an op-node and the chain's settings disagree about a fork"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpForkDiffers
      - alert: CremaOpUnknownFork
        expr: >-
          crema_op_unknown_fork_timestamp_seconds >= 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the chain has a fork scheduled that a sidecar cannot check by itself ({{ $labels.fork }}: {{ $labels.outlook }})"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpUnknownFork
      - alert: CremaOpCannotJudge
        expr: >-
          crema_op_cannot_judge == 1
          or increase(crema_op_unjudged_blocks_total{cause=~"reference|interop|format|settings"}[10m]) > 0
          or increase(crema_op_unjudged_blocks_total[10m]) > 10
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "a sidecar cannot tell whether a block is valid (cause: {{ $labels.cause }})"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpCannotJudge
      - alert: CremaOpCheckerRefuses
        expr: >-
          sum by (checker) (increase(crema_op_checks_refused_total[10m])) > 30
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "a checker is not signing its peers' blocks"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpCheckerRefuses
      - alert: CremaOpSequencerSilent
        expr: >-
          increase(crema_op_sequencer_restarts_total[30m]) > 2
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "an op-node's sequencer stops repeatedly"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpSequencerSilent
      - alert: CremaOpNotTaken
        expr: >-
          increase(crema_op_submissions_refused_total[10m]) > 5
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Crema is slow to accept the chain's blocks"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpNotTaken
      - alert: CremaOpFlashblocksDown
        expr: >-
          crema_op_flashblocks_connected == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "a sidecar cannot reach its sequencer's Flashblocks stream"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpFlashblocksDown
      - alert: CremaOpFlashblocksVoided
        expr: >-
          increase(crema_op_flashblocks_blocks_total{result="voided"}[10m]) > 2
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "subblocks that users have seen were not confirmed"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpFlashblocksVoided
      - alert: CremaOpLeaseEnding
        expr: >-
          (crema_op_lease_end_timestamp_seconds > 0) - time() < 3 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the chain's lease ends within three days, or has ended"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpLeaseEnding
  - name: crema-op-signer
    rules:
      - alert: CremaOpSignerBehind
        expr: >-
          crema_op_signer_waiting_seconds > 900 or time() - crema_op_signer_crema_timestamp_seconds > 900
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "confirmed blocks have no signature for the sequencer's bond"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpSignerBehind
      - alert: CremaOpSignerRefuses
        expr: >-
          sum by (instance, reason) (increase(crema_op_signer_refusals_total[1h])) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "a confirmed block can never be signed for the sequencer's bond"
          runbook_url: http://127.0.0.1:8080/runbook/CremaOpSignerRefuses
