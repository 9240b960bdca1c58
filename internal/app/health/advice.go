package health

import (
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/internal/app/doctor"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

const raiseQuota = "raise etcd-quota in /etc/redoubt/server.yaml, and run `systemctl restart redoubt-server` on one machine at a time."

// remedies has each code's area in `redoubt doctor`, and its advice, unless that depends on the case.
var remedies = map[string]struct {
	area   doctor.Area
	advice string
}{
	condition.NoQuorum:            {doctor.AreaEtcd, "Leave the nodes running. Start the servers that are down, or repair the network. If most voters are lost for good, run `redoubt recover --all`."},
	condition.EtcdDataLost:        {doctor.AreaEtcd, "Leave the nodes running, and run `redoubt recover --all` on one server."},
	condition.RecoveryUnfinished:  {doctor.AreaEtcd, "Run `redoubt recover --all` once all machines have joined."},
	condition.NotRedundant:        {doctor.AreaEtcd, "Join machines until there are three. `redoubt server token` prints the command."},
	condition.MachineDown:         {doctor.AreaMachines, "Run `systemctl start redoubt-server` on {machine}, or repair its network. If it is lost for good, run `redoubt server remove {machine}`, and join another machine."},
	condition.MachineNotReady:     {doctor.AreaMachines, "If that lasts, read `journalctl -u redoubt-server` on {machine}."},
	condition.VoterDown:           {doctor.AreaEtcd, "Read `journalctl -u redoubt-server` on {machine}, and check its disk and its network."},
	condition.AgentDown:           {doctor.AreaMachines, "Read `journalctl -u redoubt-server` on {machine}, then run `redoubt server restart {machine}`."},
	condition.NoControlPlane:      {doctor.AreaMachines, "If that lasts, read the log of a server or control plane."},
	condition.ControlPlaneHalted:  {doctor.AreaMachines, "Leave the nodes running. `redoubt recover --all --dry-run` shows what a recovery would do."},
	condition.EtcdMembersDiffer:   {doctor.AreaEtcd, "`redoubt doctor` shows each member's hash. Replace the member that differs: for a server, run `redoubt server remove NAME`, and join it again."},
	condition.DiskSpace:           {doctor.AreaDisks, "Free up space on {machine}, or enlarge the disk. Do not delete anything in etcd's directory."},
	condition.EtcdSpace:           {doctor.AreaEtcd, "Make sure that logs reach the bucket. Otherwise " + raiseQuota},
	condition.QuotaTooSmall:       {doctor.AreaEtcd, "Lower head-limit in the parameter groups, or " + raiseQuota},
	condition.ChangeUnfinished:    {doctor.AreaMachines, "Finish it on any server, as docs/operating/rotation.md describes."},
	condition.NoPrimary:           {doctor.AreaNodes, "Do not restart running nodes. Bring back the machines that are down. `redoubt cluster show {cluster}` shows what the nodes are waiting for."},
	condition.ReplicaMissing:      {doctor.AreaNodes, "The control plane replaces failed nodes if a machine has room. `redoubt cluster show {cluster}` shows its progress. To add replicas, run `redoubt cluster update {cluster} --num-replicas-per-shard N`."},
	condition.ReplicaBehind:       {doctor.AreaNodes, "Check the CPU usage and the network of its machine."},
	condition.EtcdUnavailable:     {doctor.AreaEtcd, "Restore that etcd's quorum. `redoubt etcd ls` shows its endpoints."},
	condition.SlotsUnserved:       {doctor.AreaShards, "Every shard needs a primary. `redoubt status` shows the shards and their moves."},
	condition.ChangeBlocked:       {doctor.AreaNodes, "Fix the cause. `redoubt event ls --resource clusters/{cluster}` shows what the control plane has tried."},
	condition.NodeQuarantined:     {doctor.AreaNodes, ""},
	condition.ScriptBlocksNode:    {doctor.AreaNodes, ""},
	condition.WritesStopped:       {doctor.AreaNodes, ""},
	condition.EncryptionBlocked:   {doctor.AreaNodes, "Make sure that every machine can reach the bucket and use the cluster's master key."},
	condition.MemorySpace:         {doctor.AreaLimits, "Delete keys, or run `redoubt cluster update {cluster} --node-memory SIZE`."},
	condition.SealingStalled:      {doctor.AreaLog, "Do not restart nodes. Restore their write access to the bucket, which `redoubt doctor` tests."},
	condition.HeadFilling:         {doctor.AreaLimits, "Writes outpace uploads to the bucket. Reduce them, or raise head-limit and segment-size in the cluster's parameter group."},
	condition.LogIncomplete:       {doctor.AreaLog, "Do not restart nodes, and stop whatever is deleting objects. `redoubt status` prints the command that saves the data."},
	condition.MemoryDiffers:       {doctor.AreaNodes, ""},
	condition.VerificationOverdue: {doctor.AreaNodes, ""},
	condition.StorageDamaged:      {doctor.AreaStore, ""},
	condition.ScrubOverdue:        {doctor.AreaStore, ""},
	condition.BackupFailing:       {doctor.AreaSnapshots, "Fix the cause, and run `redoubt snapshot create NAME`."},
	condition.BackupOld:           {doctor.AreaSnapshots, "Run `redoubt snapshot create NAME`. `redoubt event ls --resource clusters/{cluster}` shows failed attempts."},
	condition.MirrorFailing:       {doctor.AreaStore, "Check the other region, and the access to its bucket. `redoubt standby status` shows the mirror, which continues by itself."},
	condition.MirrorLagging:       {doctor.AreaStore, "Check the network to the other region's bucket. `redoubt standby status` shows the lag."},
	condition.StandbyStalled:      {doctor.AreaStore, "Fix the error. The standby then continues by itself."},
	condition.StandbyUnfit:        {doctor.AreaStore, "Fix that before you need the standby. `redoubt standby status` shows all findings."},
	condition.BucketUnreachable:   {doctor.AreaStore, "Do not restart nodes. Check the network, the bucket's policy and the access keys. To replace the keys, run `redoubt server set --access-keys FILE`."},
	condition.CertificateExpiring: {doctor.AreaCertificates, "The control plane renews it. Check the clocks, and `redoubt event ls --resource clusters/{cluster}`."},
	condition.ReportMissing:       {doctor.AreaNodes, "If that lasts, check the load of the machines and the network between them."},
}

// clusterCommand matches the commands that take their cluster as a flag.
var clusterCommand = regexp.MustCompile("`redoubt (status|doctor|verify|snapshot|standby|wal|reshard|failover)\\b[^`]*")

// complete names the cluster and the machine in advice, so that its commands run as they are printed.
func complete(advice, cluster, machine string) string {
	advice = strings.NewReplacer("{cluster}", cluster, "{machine}", machine, "cluster update NAME", "cluster update "+cluster).Replace(advice)
	return clusterCommand.ReplaceAllStringFunc(advice, func(command string) string {
		if cluster == "" || strings.Contains(command, "--cluster") {
			return command
		}
		name, flags, _ := strings.Cut(command, " --")
		return strings.TrimSuffix(name+" --cluster "+cluster+" --"+flags, " --")
	})
}
