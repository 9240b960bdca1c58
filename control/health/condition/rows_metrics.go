package condition

// metricRows are found only by alerts, mostly because they need the history that Prometheus keeps.
var metricRows = []Row{
	{
		Code:   "TargetDown",
		Area:   AreaMachines,
		Impact: "Nothing, if only the scrape fails. The alerts on that process's metrics cannot fire.",
		Steps: []string{
			"Run `redoubt status`. If the [server is down](#machinedown), bring it back.",
			"If only that process has exited, read the end of its [log](monitoring.md#logs).",
			"Otherwise, check the target's error in Prometheus, and the [metrics token](monitoring.md#scrape-metrics).",
		},
		Done: "the target is up in Prometheus.",
	},
	{
		Code:   "NodeLoading",
		Area:   AreaNodes,
		Impact: "That node answers `-LOADING`, and cannot take over.",
		Steps: []string{
			"Check the progress in the node's `INFO persistence`.",
			"If there is none, read its [log](monitoring.md#logs), and restore what it is waiting for: etcd, the bucket or the master key.",
			"If it is replaying a long log, run `redoubt snapshot create NAME --cluster {cluster}` to shorten later starts.",
		},
		Done: "`redoubt status --cluster {cluster}` lists the node as a replica or the primary.",
	},
	{
		Code:   "NodeCrashing",
		Area:   AreaNodes,
		Impact: "The shard has one node fewer. If that was its only node, it is unavailable.",
		Steps: []string{
			"On that server, read `/var/lib/redoubt-server/agent/nodes/NODE/log`.",
			"Fix the cause, which is usually an invalid parameter, a port in use or too little memory. The agent keeps restarting the node.",
		},
		Done: "`redoubt_agent_nodes` counts the node as `running`.",
	},
	{
		Code:   "Failover",
		Area:   AreaNodes,
		Impact: "Writes paused briefly. No acknowledged write was lost.",
		Steps: []string{
			"Run `redoubt event ls --resource clusters/{cluster}`. Restarts and upgrades fail over on purpose.",
			"If the failover was not planned, look for a crash or a lost lease in the former primary's [log](monitoring.md#logs).",
		},
		Done: "`redoubt status --cluster {cluster}` shows a primary and a replica.",
	},
	{
		Code:   "PrimaryFlapping",
		Area:   AreaNodes,
		Impact: "Writes pause at each failover. No acknowledged write is lost.",
		Steps: []string{
			"Run `redoubt doctor --quick`, and look for [etcd stalls](operations.md#etcd-stalls), which keep a primary from renewing its lease.",
			"Check the servers for packet loss and CPU starvation.",
			"On a slow network, raise `lease-ttl` in the cluster's [parameters](operations.md#change-a-clusters-parameters). A failover after a crash then takes longer.",
		},
		Done: "`redoubt_terms_total` stops increasing.",
	},
	{
		Code:   "EtcdErrors",
		Area:   AreaEtcd,
		Impact: "Writes can be slower while the node retries on other members.",
		Steps: []string{
			"Run `redoubt doctor --quick` on the node's server, to find the member that it cannot reach.",
			"Start that member's server, or repair the network.",
		},
		Done: "`redoubt_etcd_errors_total` stops increasing.",
	},
	{
		Code:   "CommitsSlow",
		Area:   AreaEtcd,
		Impact: "Writes are slow, and so are reads of keys that have just been written.",
		Steps: []string{
			"Run `redoubt doctor --quick`, which shows each member's fsync time. Give a slow member [its own disk](install.md#give-etcd-its-own-disk).",
			"Check the latency and packet loss between the servers.",
			"Check whether clients write very large values. Writes over 1 MiB also wait for the bucket.",
		},
		Done: "the 99th percentile of `redoubt_commit_latency_seconds` is back below the threshold.",
	},
	{
		Code:   "ConnectionsNotResumed",
		Area:   AreaNodes,
		Impact: "Some connections were closed in a failover. Their clients may have repeated a write or lost a reply.",
		Steps: []string{
			"[Look up the alert's reason](../reference/connections.md#crashes), and remove its cause.",
			"If the application retries writes that are not idempotent, check those from that time.",
		},
		Done: "`redoubt_forwarded_closed_total` stops increasing for that reason.",
	},
	{
		Code:   "MovesAborted",
		Area:   AreaShards,
		Impact: "Nothing. The source still serves the slots, but the resharding does not finish.",
		Steps: []string{
			"In the [log](monitoring.md#logs) of the source's primary, read the `reason` of the `moving slots` lines.",
			"Remove that cause: usually failovers, flushes, or a target that is overloaded or full.",
			"If your own resharding command has exited, run `redoubt reshard --cluster {cluster} --resume`.",
		},
		Done: "`redoubt_move_aborts_total` stops increasing.",
	},
	{
		Code:   "TokenExpiring",
		Area:   AreaCertificates,
		Impact: "Nothing. Terraform and other clients of the API that use this [token](control-plane.md#tokens) will be refused.",
		Steps: []string{
			"Find the token in `redoubt token ls`.",
			"If it expires `if unused`, make any request with it.",
			"If it has a fixed expiry, run `redoubt token create --role ROLE`, and give the new token to its users.",
			"Run `redoubt token revoke ID` for a token that was replaced or is no longer needed.",
		},
		Done: "`redoubt token ls` shows a later expiry, or no longer lists the token.",
	},
	{
		Code:   "ControlStateNotSaved",
		Area:   AreaMachines,
		Impact: "Nothing. A recovery from a lost etcd would undo recent changes to clusters, users and tokens.",
		Steps: []string{
			"Run `journalctl -u redoubt-server` on that server, and find `cannot save the control plane's state`.",
			"Restore its access to etcd, the bucket or the master key. It retries by itself.",
		},
		Done: "`redoubt_control_state_saved_seconds` advances.",
	},
	{
		Code:   "ControlJobsFailing",
		Area:   AreaMachines,
		Impact: "Running clusters are unaffected. Snapshots, restores or deletions do not finish.",
		Steps: []string{
			"Run `redoubt event ls`, and `journalctl -u redoubt-server` on that server, to find the job's error.",
			"Add what it lacks: usually access to the bucket, memory or temporary disk space.",
		},
		Done: "the failures in `redoubt_control_jobs_total` stop increasing.",
	},
	{
		Code:   "AuditEventsDropped",
		Area:   AreaMachines,
		Impact: "Nothing. The audit log is incomplete.",
		Steps: []string{
			"Check that the [audit destinations](security.md#audit-destinations) are writable.",
			"Look for a flood of `login` and `api.login` events, and block its source.",
		},
		Done: "`redoubt_audit_dropped_total` stops increasing.",
	},
}
