package condition

import (
	"fmt"
	"time"
)

const (
	// InterruptionsPerMinute is half of a machine's probes of a primary.
	InterruptionsPerMinute = 3
	// RefusalGrace is how long every probe must have failed. A failover or the restart of a relay takes less.
	RefusalGrace = 8 * time.Second
	// ImportGrace is how long an import must have had no importer, or no link to a source. A running one connects
	// again sooner, after a failover or between two attempts.
	ImportGrace = time.Minute
	// LinkGrace is how long a running server must not have answered another.
	LinkGrace = 20 * time.Second
	// FailuresPerMinute is the rate of refused and abnormally closed connections that is reported.
	FailuresPerMinute = 30
	// DroppedReplyShown is for how long one dropped reply is reported.
	DroppedReplyShown = 10 * time.Minute
	// LongWait is the wait for a budget that is reported. A throttled write waits less. A client's timeout ends
	// its wait, so this must be below the 3 s that are a common default.
	LongWait = 2500 * time.Millisecond
)

// killStuckPrimary is the last step for a primary that takes no commands.
const killStuckPrimary = "If the shard has no replica, or the failover fails, check that `redoubt status` reports no problem with the bucket or the stored data. " +
	"Then find the node's process on its server with `ss -ltnp`, by the port in `redoubt cluster show {cluster}`, and end it with `kill -9`. " +
	"The agent restarts the node, which loads its data again. No acknowledged write is lost."

// pathRows are the failures on an application's path to its data.
var pathRows = []Row{
	{
		Code: ClientsRefused,
		Area: AreaLimits,
		Levels: []Level{
			{Severity: Critical, When: "A primary has been at `maxclients` for " + Span(RefusalGrace) + ", or has no file descriptor left for new connections."},
			{Severity: Warning, When: "Another node has no file descriptor left."},
		},
		Impact: "New connections fail with `-ERR max number of clients reached`, or during the TLS handshake. Some clients, such as go-redis, report only `EOF` or `broken pipe`. Without file descriptors, they time out. Open connections keep working.",
		Advice: "Close idle connections, or raise maxclients in the cluster's parameters.",
		Steps: []string{
			"Look for an application that leaks connections: `CLIENT LIST` on an open connection shows each client's address and idle time. Restart that application.",
			"If the node accepts no connections at its limit of open files, run `prlimit --pid PID --nofile=NUMBER` on its machine, with a number above the one in `/proc/PID/limits`. " +
				"If `journalctl -k` shows that the system's limit is reached, raise `fs.file-max` instead.",
			"If the message says that the limit of open files allows no more clients, raise `nofile` in the file that `agent-config` names, and `LimitNOFILE` with `systemctl edit redoubt-server`. " +
				"Restart the service on one server at a time, and then run `redoubt cluster restart {cluster}`.",
			"If the connections are needed, run `redoubt settings {cluster} --all` for the current `maxclients`.",
			"Run `redoubt cluster update {cluster} --set maxclients=NUMBER`. No node restarts.",
		},
		Done:   "`redoubt status` no longer shows `ClientsRefused`, and a new client can connect.",
		ByHand: "Raise `maxclients` on all nodes of the shard. The limit on open files must be higher still.",
	},
	{
		Code:   WritesRefused,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Critical, When: "A primary has accepted no writes for " + Span(RefusalGrace) + ", and no other condition says why. A standby and an import do not count."}},
		Impact: "Writes wait, or fail with the error in the condition's message.",
		Advice: "End a pause with CLIENT UNPAUSE. If the node is stuck, run `redoubt failover --cluster {cluster}`. Without a replica, restart the node as the runbook describes.",
		Steps: []string{
			"Run `redoubt status --cluster {cluster}`, and read the cause in the condition's message.",
			"If clients are paused, find out who sent `CLIENT PAUSE`, and send `CLIENT UNPAUSE` to the primary.",
			"If the error is `LOGFULL`, writes outpace the uploads to the bucket, or etcd is nearly full. Follow [HeadFilling](#headfilling) or [EtcdSpace](#etcdspace).",
			"If the message names `client-output-buffer-limit`, raise it in the cluster's [parameters](operations.md#change-a-clusters-parameters). A size without a unit is in bytes.",
			"If a slow command blocks the node, wait for its end, and then find its client with `SLOWLOG GET`.",
			"For any other cause, or a pause that also blocks `CLIENT UNPAUSE`, run `redoubt failover --cluster {cluster}`. With several shards, add `--shard`.",
			killStuckPrimary,
		},
		Done: "`redoubt status` no longer shows `WritesRefused`, and a write succeeds.",
	},
	{
		Code:   NodePortsFiltered,
		Area:   AreaMachines,
		Levels: []Level{{Severity: Warning, When: "Most other servers cannot connect to the port of a node on this one, or of a node that it had. Each cluster with a replica there has the condition too."}},
		Impact: "Clients could not reach a primary on that server. Its primaries fail over, and after a minute its replicas [move to servers that have room](automatic-moves.md#a-replica-could-not-take-over).",
		Advice: "Open the nodes' ports in the firewall of {machine}. The condition ends by itself when the other servers can connect.",
		Steps: []string{
			"Run `redoubt host show {machine}` for the range of its nodes' ports.",
			"Allow TCP connections to those ports from all servers and sidecars, in the machine's firewall and in the network's.",
			"If `redoubt server ls` still reports a shard that depends on one server, and the repair will take time, join another server.",
		},
		Done: "`redoubt status` no longer shows `NodePortsFiltered`.",
	},
	{
		Code: EndpointDown,
		Area: AreaMachines,
		Levels: []Level{
			{Severity: Critical, When: "The cluster's endpoint has failed its [probes](availability.md) for " + Span(RefusalGrace) + ", and works on no server."},
			{Severity: Warning, When: "It has failed for that long on one server, and works on another. Or a new cluster has no endpoint, because a server's relay does not answer."},
		},
		Impact: "Clients cannot connect through that server. If the cluster's URL or a floating address points at it, the application is down.",
		Advice: "On {machine}, check which program has the endpoint's ports (`ss -ltnp`), and that the firewall allows connections to the nodes.",
		Steps: []string{
			"Run `redoubt cluster show {cluster}` for the ports of the endpoint, the readers and the sentinels. Until the repair, point clients at another server.",
			"On {machine}, run `ss -ltnp`. If another program has one of those ports, stop it or move it. The relay takes the port within seconds.",
			"If the port belongs to Redoubt's relay and does not answer, and the server has not [restarted it](availability.md#a-frozen-relay), check the machine's load. If that is normal, end the process with `kill -9`. The agent starts a new one.",
			"If the relay cannot reach a node, repair the network or the firewall between {machine} and the nodes' ports. A relay that has [closed its port](availability.md#a-relay-that-cannot-reach-the-primary) then opens it again.",
			"If the relay has reached its [limit of clients](../reference/connections.md#connection-limits), spread the clients over all servers. Its log names the limit.",
		},
		Done: "`redoubt status` no longer shows `EndpointDown`, and a client can connect through {machine}.",
	},
	{
		Code:   PrimaryUnreachable,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Critical, When: "No server has been able to connect to a shard's primary for " + Span(RefusalGrace) + ". The primary's own machine does not count against two others."}},
		Impact: "New connections to that shard time out or are closed. Those through the primary's own server can still work, because they do not use its TCP port. The primary still reaches etcd, so its lease does not expire. The servers [fail it over](automatic-moves.md#a-primary-cannot-be-reached) if they reach a replica, unless a hold or the limit on moves prevents that. `redoubt status` then gives the reason.",
		Advice: "Check the firewall of the primary's server, or run `redoubt failover --cluster {cluster}`. Without a replica, drain that server.",
		Steps: []string{
			"Run `redoubt cluster show {cluster}` for the primary's server and port.",
			"If the replicas can be reached, run `redoubt failover --cluster {cluster}`. With several shards, add `--shard`. The request goes through etcd, and loses no write.",
			"If the shard has no replica, run `redoubt server drain SERVER` for the primary's server. Undrain it after the repair.",
			"Repair the network or the firewall, so that all servers can connect to the nodes' ports.",
		},
		Done: "`redoubt status` no longer shows `PrimaryUnreachable`, and a new client can write.",
	},
	{
		Code:   CertificateInvalid,
		Area:   AreaCertificates,
		Levels: []Level{{Severity: Critical, When: "A certificate is not valid yet. Or, for " + Span(RefusalGrace) + ", a port has shown one that lacks the name that clients use, or that the cluster's CA has not signed."}},
		Impact: "New connections fail during the TLS handshake. Open connections keep working.",
		Advice: "Check the servers' clocks, and that a control plane runs. Then run `redoubt cluster restart {cluster}`.",
		Steps: []string{
			"Run `redoubt status`. Resolve [ClockSkew](#clockskew) and [NoControlPlane](#nocontrolplane) first. The control plane adds a missing name to the endpoint's certificate by itself.",
			"If the certificate is not valid yet, it was issued while a clock was ahead. The control plane of `redoubt server` [replaces it](clocks.md#certificates-dated-in-the-future) once a witness confirms its clock. " +
				"If the condition stays, run `redoubt cluster restart {cluster} --wait`, which replaces such certificates too.",
			"If only one server shows a wrong certificate, its relay has missed the new one. End that process with `kill`, and the agent starts a new one.",
		},
		Done:   "`redoubt status` no longer shows `CertificateInvalid`, and a new client can connect.",
		ByHand: "Replace the certificate's files. Nodes load them without a restart.",
	},
	{
		Code:   NoLogin,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Warning, When: "A cluster has no user, or all its users are off, including those that it inherits from another region. That may be deliberate. A standby and a drill are not checked."}},
		Impact: "Every login fails with `-WRONGPASS`.",
		Steps: []string{
			"Run `redoubt acl show NAME` for the ACL that the message names.",
			"If the application's user is missing, run `redoubt acl update NAME --add-user USER`.",
			"If the user is off, run `redoubt user update USER --access-string RULES`, with rules that begin with `on`.",
		},
		Done: "`redoubt status` no longer shows `NoLogin`, and a client can log in.",
	},
	{
		Code: ConnectionsFailing,
		Area: AreaNodes,
		Levels: []Level{{Severity: Warning, When: fmt.Sprintf("For about half a minute, a node or relay has refused or cut off connections at a rate of at least %d a minute. "+
			"Or, %d times in a minute, a server has been unable to connect to a primary for a second or more.", FailuresPerMinute, InterruptionsPerMinute)}},
		Impact: "Some clients cannot connect, or lose their connections. A single misconfigured client can cause this.",
		Advice: "Look for clients without TLS or with an outdated CA, and check maxclients and the limits on clients' buffers.",
		Steps: []string{
			"If connections fail intermittently, look for packet loss or a changing firewall rule between the named servers and the primary. The other steps do not apply then.",
			"If the condition names a relay, read `/var/lib/redoubt-server/agent/nodes/relay/log` on its server. Once a minute, it gives the cause of a failure, usually with the client's address.",
			"Send `INFO stats` to the named node, or else to the primary, twice, a few seconds apart.",
			"If `rejected_connections` grows, the node is at `maxclients` from time to time. Follow [ClientsRefused](#clientsrefused).",
			"If `client_output_buffer_limit_disconnections`, `client_query_buffer_limit_disconnections` or `evicted_clients` grows, " +
				"find the clients with large buffers in `CLIENT LIST`. Fix them, or raise the limit.",
			"Otherwise TLS handshakes probably fail. Run `redoubt cluster connection {cluster}`, and give every client the address and the CA that it prints.",
		},
		Done: "`redoubt status` no longer shows `ConnectionsFailing`.",
	},
	{
		Code:   RepliesDropped,
		Area:   AreaLimits,
		Levels: []Level{{Severity: Warning, When: "In the last " + Span(DroppedReplyShown) + ", a node has closed a connection at a limit, or while it was stopping, before the client had the reply to a write."}},
		Impact: "The write took effect, but its client got a connection error. If it was a pop, the job has left its queue and no worker has it. If the client retried, the write ran twice.",
		Advice: "Check whether a job was lost. Then fix the client that does not read its replies, or raise the limit that closed it.",
		Steps: []string{
			"Search the named node's log for `closed a client before it had read the reply`. The line has the limit, and the client's user, name and address, and is logged at most once a minute. " +
				"A node that was replaced has no log any more, and leaves an event named `RepliesDropped` instead of the condition.",
			"If that client pops jobs, push those that it never received again. The [history of the queue's key](change-data-capture.md#show-the-history-of-a-key) shows what was pushed and popped at that time.",
			"If the limit is `maxmemory-clients` or `failover`, the client had stopped reading for a minute, while others waited for its memory or after a planned failover. A node that is stopping waits only 20 s. " +
				"Look for a paused process or a slow network. If that cannot be avoided, [raise the limit](sizing.md#memory).",
			"Otherwise the client's unread replies exceeded `client-output-buffer-limit`, or its input `client-query-buffer-limit`. Send shorter pipelines, or raise that limit.",
			"To keep a job even if its worker fails, take it with `BLMOVE` or `XREADGROUP`, and remove it when it is done.",
		},
		Done: "`dropped_write_replies` in the node's `INFO stats` no longer grows. The condition clears " + Span(DroppedReplyShown) + " after the last case, or when the node next restarts.",
	},
	{
		Code:   ClientsWaiting,
		Area:   AreaLimits,
		Levels: []Level{{Severity: Warning, When: "In about the last minute, a client has waited for " + Span(LongWait) + " or more, because a budget that a node's clients share was used up."}},
		Impact: "Commands wait before they run, and clients with a short timeout get errors. The wait itself loses no data.",
		Advice: "Reduce the node's load, or raise the limit of the budget that the message names.",
		Steps: []string{
			"Run `redoubt status --cluster {cluster}`. The message ends with the budget's name, which is also the alert's `budget` label. Follow the step for that budget.",
			"`client_memory`: requests and replies have filled `maxmemory-clients`. Find the clients with a large `tot-mem` in the node's `CLIENT LIST`, and have them read or write large values in parts. " +
				"Or, if the node has [memory to spare](sizing.md#client-memory), run `redoubt cluster update {cluster} --set maxmemory-clients=SIZE`.",
			"`write_replies`: unread replies to writes hold half of `maxmemory-clients`. Usually, workers have popped large jobs and are paused. Find them by their large `omem` in `CLIENT LIST`, and resume them. " +
				"Do not close their connections, because that loses those jobs. If such pauses are normal, raise `maxmemory-clients` as above.",
			"`stored_replies`: the primary [stores the reply](../reference/connections.md#memory-for-resumption) to a forwarded write until its relay acknowledges it. No setting raises this budget. " +
				"Check the network between the primary and the relays or sidecars, and their CPU load. Or keep large payloads in keys of their own, and queue only their names.",
			"`commits`: etcd has stalled, or commits less than the clients write. No setting raises this budget. Follow [CommitsSlow](#commitsslow), or reduce the write load.",
			"`log_head`: writes outpace the uploads to the bucket, and the log head is close to `head-limit`. Follow [HeadFilling](#headfilling).",
		},
		Done:   "`redoubt status` no longer shows `ClientsWaiting` under your usual load. The condition clears about a minute after the last long wait.",
		ByHand: "Raise `maxmemory-clients` with `CONFIG SET` on all nodes of the shard, and in their configuration.",
	},
}
