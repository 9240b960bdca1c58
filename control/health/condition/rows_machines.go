package condition

var plannedAbsence = "A join or a `redoubt server restart` does not count for up to " + Span(ServerRestartTime) + "."

// machineRows are the conditions of the machines and the control plane.
var machineRows = []Row{
	{
		Code:   MachineDown,
		Area:   AreaMachines,
		Levels: []Level{{Severity: Warning, When: "A server does not answer the one that checks, or a voter has not answered another server for " + Span(LinkGrace) + ". " + plannedAbsence}},
		Impact: "If the whole machine has failed, its primaries fail over, and clients that use its address must connect to another machine. No acknowledged write is lost. " +
			"If it is a voter, a second failure would stop writes.",
		Advice: "Run `systemctl start redoubt-server` on {machine}, or repair its network. If it is lost for good, run `redoubt server remove {machine}`, and join another machine.",
		Steps: []string{
			"On {machine}, run `systemctl start redoubt-server`. If the server exits again, `journalctl -u redoubt-server` shows why.",
			"If it is already running, repair the network between it and the other servers.",
			"If the server is lost for good, run `redoubt server remove {machine}` on another server. " +
				"Then [join a replacement](install.md#replace-a-machine), and update the DNS name. A removal needs etcd's quorum, so resolve [NoQuorum](#noquorum) first.",
		},
		Done: "`redoubt server ls` prints `Redundant`.",
	},
	{
		Code:   MachineNotReady,
		Area:   AreaMachines,
		Levels: []Level{{Severity: Warning, When: "A server answers, but reports that it is waiting for something. " + plannedAbsence}},
		Impact: "Usually nothing, because running nodes continue. The server may be unable to start nodes or to serve the API.",
		Advice: "If that lasts, read `journalctl -u redoubt-server` on {machine}.",
		Steps: []string{
			"Run `redoubt server ls`, which shows what the server is waiting for.",
			"If that is etcd's quorum or the bucket, follow [NoQuorum](#noquorum) or [BucketUnreachable](#bucketunreachable).",
			"Otherwise run `journalctl -u redoubt-server` on {machine}, and fix the error that repeats there. The server retries by itself.",
		},
		Done: "`redoubt server ls` shows {machine} as ready.",
	},
	{
		Code:   AgentDown,
		Area:   AreaMachines,
		Levels: []Level{{Severity: Warning, When: "A server's agent is not registered in etcd."}},
		Impact: "Nothing yet. Nodes that exit on this server are not restarted, and the control plane considers the host lost.",
		Advice: "Read `journalctl -u redoubt-server` on {machine}, then run `redoubt server restart {machine}`.",
		Steps: []string{
			"On {machine}, run `journalctl -u redoubt-server`. It shows whether the agent exits, cannot reach etcd, or has its certificate rejected.",
			"Fix that cause. If you have changed the file that `agent-config` names, check it first.",
			"Run `redoubt server restart {machine}`.",
		},
		Done:   "`redoubt status` no longer shows `AgentDown`.",
		ByHand: "Read the log of `redoubt agent`, and start it again.",
	},
	{
		Code:   NoControlPlane,
		Area:   AreaMachines,
		Levels: []Level{{Severity: Warning, When: "No control plane is the leader."}},
		Impact: "Nothing yet, and failover still works. Failed nodes are not replaced, changes wait, and no backups are taken.",
		Advice: "If that lasts, read the log of a server or control plane.",
		Steps: []string{
			"Run `redoubt status` again after half a minute. Another server normally takes over by itself.",
			"Run `journalctl -u redoubt-server` on each server, and look for the reason that its control plane exits, such as a port in use or an error in the file that `control-config` names.",
			"Fix the cause, and run `redoubt server restart` on that server.",
		},
		Done:   "`redoubt status` no longer shows `NoControlPlane`.",
		ByHand: "Read the log of `redoubt control`, and start it again.",
	},
	{
		Code:   ControlPlaneHalted,
		Area:   AreaMachines,
		Levels: []Level{{Severity: Critical, When: "etcd does not match the [control plane's state in the bucket](control-plane.md#back-up-the-control-planes-state)."}},
		Impact: "The API refuses requests, and no cluster is repaired. If etcd has lost the clusters' logs too, writes fail.",
		Advice: "Leave the nodes running. `redoubt recover --all --dry-run` shows what a recovery would do.",
		Steps: []string{
			"Leave the nodes running. Run `redoubt status`, which gives the cause.",
			"Run `redoubt recover --all --dry-run`, and check that each `owner` in the plan is your former etcd. " +
				"If it belongs to an installation that still runs, follow [split brain](disaster-recovery.md#two-clusters-share-one-prefix-split-brain) instead.",
			"If etcd was lost or restored from a backup, or its keys were deleted, run `redoubt recover --all --yes`.",
			"If servers then show [AgentDown](#agentdown), their registrations were deleted too. Run `redoubt server restart NAME` for one at a time.",
		},
		Done:   "`redoubt status` no longer shows `ControlPlaneHalted`, and `redoubt cluster ls` lists your clusters.",
		ByHand: "First check the control plane's `--etcd` and `--store`. A wrong value has the same effect.",
	},
	{
		Code:   ChangeUnfinished,
		Area:   AreaMachines,
		Levels: []Level{{Severity: Warning, When: "A rotation or a changed setting waits for an operator."}},
		Impact: "Nothing. The former secret or setting may remain in use until you finish the change.",
		Advice: "Finish it on any server, as docs/operating/rotation.md describes.",
		Steps: []string{
			"Run `redoubt server ls`, which shows what is unfinished.",
			"For a changed setting, run `redoubt server apply`.",
			"For the CAs, give the new `ca.pem` to the API's clients, and run `redoubt server rotate ca --confirm`.",
			"For the [master key](rotation.md#master-key), save the new key off these servers, and run `redoubt server rotate master-key --confirm FILE` with the saved copy.",
		},
		Done: "`redoubt status` no longer shows `ChangeUnfinished`.",
	},
	{
		Code: DiskSpace,
		Area: AreaDisks,
		Levels: []Level{
			{Severity: Critical, When: "A disk has less than " + size(DiskFull) + " free."},
			{Severity: Warning, When: "A disk has less than " + size(DiskLow) + " free, or less than both " + percent(DiskLowPercent) + " and " + size(DiskAmple) + ", or temporary files are refused."},
		},
		Impact: "Snapshots, mirrors and imports fail first. On a full disk, the server's etcd member stops. If that happens to most voters, writes stop.",
		Advice: "Free up space on {machine}, or enlarge the disk. Do not delete anything in etcd's directory.",
		Steps: []string{
			"Run `redoubt status`, which names the directory. On {machine}, `df -h DIRECTORY` shows its file system.",
			"Free up space there, or enlarge the disk. **Do not delete anything in etcd's directory.** [Sizing](sizing.md#disk) says how much Redoubt needs.",
			"If the server has exited, run `systemctl start redoubt-server`.",
		},
		Done: "`redoubt status` no longer shows `DiskSpace`.",
	},
	{
		Code:   DiskReadOnly,
		Area:   AreaDisks,
		Levels: []Level{{Severity: Critical, When: "A file system of the server's directory is read-only."}},
		Impact: "The server cannot start nodes or renew its certificates, and its etcd member stops. If that happens to most voters, writes stop.",
		Advice: "Look for I/O errors with `journalctl -k` on {machine}. Repair the file system and mount it read-write, or replace the disk.",
		Steps: []string{
			"Run `redoubt status`, which names the directory. On {machine}, `journalctl -k` shows whether the kernel has made it read-only after an I/O error.",
			"If there is no error, mount the file system read-write again.",
			"Otherwise stop the server, and repair the file system. If the disk has failed, [replace the machine](install.md#replace-a-machine).",
			"If the server has exited, run `systemctl start redoubt-server`.",
		},
		Done: "`redoubt status` no longer shows `DiskReadOnly`.",
	},
	{
		Code: CertificateExpiring,
		Area: AreaCertificates,
		Levels: []Level{
			{Severity: Critical, When: "A certificate or CA has expired."},
			{Severity: Warning, When: "A certificate expires within " + Span(CertificateMargin) + ", or in the last quarter of a shorter lifetime. For the installation's CAs, the margin is " + Span(CAMargin) + ". " +
				"A cluster's CA has the same margin before its automatic replacement."},
		},
		Impact: "Once a cluster's certificate has expired, new connections fail their TLS handshake. A server with expired certificates cannot connect to etcd or the other servers.",
		Advice: "The control plane renews it. Check the clocks, and `redoubt event ls --resource clusters/{cluster}`.",
		Steps: []string{
			"Run `redoubt status`, which names the certificate. Check the server's clock, because Redoubt normally renews certificates well before this.",
			"For a server's certificates, run `redoubt server renew {machine}`, which prints why a renewal fails. Fix that cause, such as a full or read-only disk. " +
				"If they have expired, run `systemctl restart redoubt-server` on that server, which renews them as it starts.",
			"For the installation's CAs, run `redoubt server rotate ca`, and [finish the rotation](rotation.md#cas-and-tokens).",
			"For a cluster's CA, run `redoubt cluster connection {cluster}`, and give the CA file to all clients. Then [rotate the CA](security.md#rotate-a-clusters-ca). The warning ends with the overlap.",
			"For a cluster's certificates, run `redoubt event ls --resource clusters/{cluster}`, and fix what keeps the control plane from renewing them. " +
				"It needs the master key, and the agent of each server.",
		},
		Done:   "`redoubt status` no longer shows `CertificateExpiring`.",
		ByHand: "[Replace the files](by-hand.md#tls). Nodes reload them without a restart.",
	},
	{
		Code:   ReportMissing,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Unknown, When: "A server, node or mirror has not reported recently, or runs a version that cannot report."}},
		Impact: "Unknown. The component may be working, but its other conditions cannot be checked.",
		Advice: "If that lasts, check the load of the servers and the network between them.",
		Steps: []string{
			"Run `redoubt status` on a server, which names the missing report. Deal with any other condition first, because it is often the cause.",
			"If the component runs an earlier version, the report returns after the [upgrade](upgrading.md).",
			"If a node is busy, look for the slow command with `SLOWLOG GET`.",
			"Otherwise check that server for CPU starvation, a disk that hangs, and a firewall between it and the other servers. `redoubt doctor --quick` shows what it can reach.",
		},
		Done: "`redoubt status` no longer shows `ReportMissing`.",
	},
}
