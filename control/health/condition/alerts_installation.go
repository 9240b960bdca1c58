package condition

import (
	"fmt"
	"time"
)

// installationAlerts are about etcd, the machines and the control plane.
var installationAlerts = []Alert{
	{
		Name: "RedoubtEtcdDiskSlow", Code: DiskSlow, Severity: Warning, For: SlowFsyncGrace, Threshold: seconds(SlowFsync),
		When:        "The 99th percentile of etcd's fsync time is above {threshold}.",
		Expr:        `histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*redoubt.*"}[` + fmt.Sprint(SlowFsyncWindow.Minutes()) + `m])) > {threshold}`,
		Summary:     "The p99 fsync time of etcd at {{ $labels.instance }} is {{ $value | humanizeDuration }}",
		Description: "Every write waits for etcd's disks. Give etcd a dedicated SSD.",
	},
	{
		Name: "RedoubtEtcdMembersDiffer", Code: EtcdMembersDiffer, Severity: Critical,
		When:        "A node or the control plane has found different hashes.",
		Expr:        `redoubt_etcd_members_differ > 0 or redoubt_control_etcd_members_differ > 0`,
		Summary:     "etcd's members have different data, as seen by {{ $labels.instance }}",
		Description: "`redoubt doctor` prints their hashes. Replace the member that differs from the others.",
	},
	{
		Name: "RedoubtEtcdFull", Code: EtcdSpace, Severity: Critical, For: time.Minute,
		When:    "A primary rejects writes for lack of space in etcd.",
		Expr:    `redoubt_etcd_full == 1`,
		Summary: "etcd has no space for the log of {{ $labels.cluster }}",
		Description: "Do not restart the primary. Raise `etcd-quota` in server.yaml, on one server at a time. " +
			"With your own etcd, raise `--quota-backend-bytes`, defragment it and disarm its alarm.",
	},
	{
		Name: "RedoubtEtcdFilling", Code: EtcdSpace, Severity: Warning, For: 5 * time.Minute, Threshold: ratio(EtcdUsedPercent),
		When:        "etcd uses more than {threshold} of its quota.",
		Expr:        `redoubt_etcd_used_bytes / (redoubt_etcd_quota_bytes > 0) > {threshold}`,
		Summary:     "etcd for {{ $labels.cluster }} is {{ $value | humanizePercentage }} full",
		Description: "Check that the log is being uploaded to object storage and that no other program uses this etcd. The quota should be at least four times the sum of all head limits.",
	},
	{
		Name: "RedoubtEtcdErrors", Code: "EtcdErrors", Severity: Warning, For: 5 * time.Minute,
		When:        "Some of a node's requests to etcd fail.",
		Expr:        `sum without (op) (rate(redoubt_etcd_errors_total[2m])) > 0`,
		Summary:     "Node {{ $labels.node }} of {{ $labels.cluster }} has failing etcd requests",
		Description: "Run `redoubt doctor` on the node's server to find the member that does not answer, and restore it.",
	},
	{
		Name: "RedoubtCommitsSlow", Code: "CommitsSlow", Severity: Warning, For: 10 * time.Minute, Threshold: seconds(100 * time.Millisecond),
		When:        "The 99th percentile of the commit latency is above {threshold}.",
		Expr:        `histogram_quantile(0.99, rate(redoubt_commit_latency_seconds_bucket[5m])) > {threshold}`,
		Summary:     "The p99 commit latency on node {{ $labels.node }} of {{ $labels.cluster }} is {{ $value | humanizeDuration }}",
		Description: "Check etcd's disks with `redoubt doctor`, then the network between its members. Writes over 1 MiB also wait for object storage.",
	},
	{
		Name: "RedoubtTargetDown", Code: "TargetDown", Severity: Warning, For: time.Minute,
		When:    "Prometheus cannot scrape a process.",
		Expr:    `up{job=~".*redoubt.*"} == 0`,
		Summary: "Prometheus cannot scrape {{ $labels.instance }}",
		Description: "If the process has exited, read the end of its log and restart it. If it is running, check the target's error in Prometheus. " +
			"Remote scrapes need the token from `--metrics-token-file`.",
	},
	{
		Name: "RedoubtCertificateExpired", Code: CertificateExpiring, Severity: Critical, For: time.Minute,
		When:        "The certificate that a node presents to clients has expired.",
		Expr:        `redoubt_tls_certificate_not_after_seconds < time()`,
		Summary:     "The TLS certificate of node {{ $labels.node }} of {{ $labels.cluster }} has expired",
		Description: "Clients cannot connect. Replace the certificate files, or check the control plane that issues them.",
	},
	{
		Name: "RedoubtCertificateExpiring", Code: CertificateExpiring, Severity: Warning, For: 10 * time.Minute, Threshold: seconds(CertificateMargin),
		When:        "The certificate that a node presents to clients expires within {threshold}.",
		Expr:        `redoubt_tls_certificate_not_after_seconds - time() < {threshold}`,
		Summary:     "The TLS certificate of node {{ $labels.node }} of {{ $labels.cluster }} expires within {threshold}",
		Description: "Replace the certificate files. The node reloads them without a restart. If a control plane issues them, check that it and the host's agent are running.",
	},
	{
		Name: "RedoubtCertificateNotRenewed", Code: CertificateExpiring, Severity: Warning, For: 10 * time.Minute, Threshold: seconds(CertificateMargin),
		When: "Any other certificate expires within {threshold}, or is in the last quarter of a shorter lifetime.",
		Expr: `
			redoubt_certificate_not_after_seconds - time()
			  < clamp_max((redoubt_certificate_not_after_seconds - redoubt_certificate_not_before_seconds) / 4, {threshold})`,
		Summary:     "The certificate {{ $labels.certificate }} ({{ $labels.name }}) on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}",
		Description: "Replace the file; no restart is needed. If Redoubt issues the certificate, the log of the control plane or the server says why it was not renewed.",
	},
	{
		Name: "RedoubtTokenExpiring", Code: "TokenExpiring", Severity: Warning, For: 10 * time.Minute, Threshold: seconds(14 * day),
		When: "An API token expires within {threshold}, or is in the last quarter of a shorter lifetime. Tokens for a day or less are ignored.",
		Expr: `
			redoubt_control_token_expires_seconds - time()
			  < clamp_max((redoubt_control_token_expires_seconds - redoubt_control_token_created_seconds > 25 * 3600) / 4, {threshold})`,
		Summary:     "API token {{ $labels.token }} ({{ $labels.role }}) expires in {{ $value | humanizeDuration }}",
		Description: "Find it with `redoubt token ls`. If it expires only when unused, any request with it renews it. Otherwise replace it. Revoke it if it is no longer needed.",
	},
	// An unchanged state is saved every 5 to 6 minutes.
	{
		Name: "RedoubtControlStateNotSaved", Code: "ControlStateNotSaved", Severity: Warning, For: 3 * time.Minute, Threshold: seconds(7 * time.Minute),
		When:        "The copy of the control plane's state is older than {threshold}.",
		Expr:        `time() - redoubt_control_state_saved_seconds > {threshold} unless redoubt_control_state_halted == 1`,
		Summary:     "Control plane {{ $labels.instance }} cannot save its state to the bucket",
		Description: "A recovery from a lost etcd would undo recent changes and revocations. The control plane's log has the cause.",
	},
	{
		Name: "RedoubtControlPlaneHalted", Code: ControlPlaneHalted, Severity: Critical, For: time.Minute,
		When:        "A control plane reports that it is halted.",
		Expr:        `redoubt_control_state_halted == 1`,
		Summary:     "Control plane {{ $labels.instance }} is halted, because etcd does not match its state in the bucket",
		Description: "Leave the nodes running. If etcd was lost or restored from a backup, run `redoubt recover --all`.",
	},
	{
		Name: "RedoubtControlJobsFailing", Code: "ControlJobsFailing", Severity: Warning, For: 20 * time.Minute,
		When:        "The control plane's jobs of one kind keep failing.",
		Expr:        `increase(redoubt_control_jobs_total{result="failed"}[15m]) > 0`,
		Summary:     "Control plane jobs of kind {{ $labels.kind }} keep failing at {{ $labels.instance }}",
		Description: "Read the control plane's log. Check its access to the bucket, its memory and its temporary disk space.",
	},
	{
		Name: "RedoubtAuditEventsDropped", Code: "AuditEventsDropped", Severity: Warning,
		When:        "Audit events were dropped in the last 15 minutes.",
		Expr:        `increase(redoubt_audit_dropped_total[15m]) > 0`,
		Summary:     "{{ $labels.instance }} dropped audit events",
		Description: "Check that the audit destinations are writable, and look for a flood of failed logins.",
	},
	{
		Name: "RedoubtAgentUnregistered", Code: AgentDown, Severity: Warning, For: 2 * time.Minute,
		When:        "An agent reports that it is not registered.",
		Expr:        `redoubt_agent_registered == 0`,
		Summary:     "The agent at {{ $labels.instance }} is not registered in etcd",
		Description: "The control plane considers this host lost. Read the agent's log, and check its connection to etcd and its certificate.",
	},
	{
		Name: "RedoubtClusterNotAvailable", Code: ChangeBlocked, Severity: Warning, For: time.Hour,
		When:        "A cluster is being created, changed or deleted, or its creation has failed.",
		Expr:        `group by (namespace, cluster) (redoubt_control_cluster_status{status!~"available|snapshotting"})`,
		Summary:     "A control plane operation on {{ $labels.cluster }} is stuck or has failed",
		Description: "Run `redoubt operation ls` and `redoubt event ls` to see what it is waiting for. Often no host has enough capacity.",
	},
}
